"""Run botocore's credential chain. Only a child process imports this module; see `cache`."""

import os
from bisect import bisect_left
from contextlib import suppress

from botocore.awsrequest import AWSRequest
from botocore.config import Config
from botocore.credentials import RefreshableCredentials
from botocore.exceptions import BotoCoreError, ClientError, NoCredentialsError
from botocore.session import Session

from service_precheck.core.errors import NotReady
from service_precheck.core.secrets import Secrets, keep_secret, printable
from service_precheck.system.command import keep_variables
from service_precheck.system.files import read_secret

MAX_LIFETIME_SECONDS = 1800
STATIC_LIFETIME_SECONDS = 60  # keys without an expiry may be in a file that changes
_TEMPORARY_ERRORS = ("IDPCommunicationError", "Throttling")


def run() -> dict[str, object]:
    """Return the keys and their lifetime in seconds, or a masked error."""
    with Secrets():
        _mask_environment()
        try:
            return _find_keys()
        except ClientError as error:
            refused = error.response["ResponseMetadata"]["HTTPStatusCode"] in (400, 401, 403)
            if error.response["Error"].get("Code") in _TEMPORARY_ERRORS:
                refused = False
            return {"refused": refused, "error": printable(str(error))}
        except (BotoCoreError, OSError, ValueError) as error:
            return {"error": printable(str(error))}
        except Exception as error:
            # The message may quote a damaged reply, with keys in it.
            return {"error": f"botocore raised {type(error).__name__}"}


def _mask_environment() -> None:
    """Mask the secrets that botocore's errors may quote, but not paths and URLs."""
    for name, value in os.environ.items():
        if name.lower().endswith("_proxy"):
            keep_secret(value.rpartition("@")[0].split("://", 1)[-1])
        if not (name.endswith(("_FILE", "_URI")) and value.startswith(("/", "http"))):
            keep_variables({name: value})
    with suppress(KeyError, NotReady):
        read_secret(os.environ["AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"])


def _find_keys() -> dict[str, object]:
    session = Session()
    region = os.environ.get("AWS_REGION") or session.get_config_variable("region")
    session.set_config_variable("region", region)
    # An empty setting would turn verification off.
    bundle = session.get_config_variable("ca_bundle") or os.environ.get("REQUESTS_CA_BUNDLE")
    session.set_config_variable("ca_bundle", bundle or True)
    config = Config(connect_timeout=4, read_timeout=10, retries={"total_max_attempts": 1})
    session.set_default_client_config(config)
    session.register("request-created", _protect_tokens)
    if (credentials := session.get_credentials()) is None:
        raise NoCredentialsError
    keys, lifetime = credentials.get_frozen_credentials(), STATIC_LIFETIME_SECONDS
    if isinstance(credentials, RefreshableCredentials):
        # botocore has no public attribute for the expiry. So search for the first second at which
        # the keys need a refresh.
        lifetime = bisect_left(range(MAX_LIFETIME_SECONDS), True, key=credentials.refresh_needed)
    fields = (keys.access_key, keys.secret_key, keys.token or "", region or "")
    return {"keys": fields, "lifetime": lifetime - 1}


def _protect_tokens(request: AWSRequest, **_: object) -> None:
    """Mask the tokens in a request. Raise ValueError if they would travel without TLS."""
    keep_variables(dict(request.headers))
    if isinstance(request.data, dict):
        keep_variables({name: str(value) for name, value in request.data.items()})
    if not request.url.lower().startswith("https://"):
        raise ValueError(f"{request.url} lacks TLS; use https:// in AWS_ENDPOINT_URL_STS")
