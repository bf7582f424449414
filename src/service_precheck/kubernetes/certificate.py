"""Certificates and keys that a kubeconfig file contains or a plugin returns.

OpenSSL reads keys only from files. So this module writes certificates and keys to files in memory,
which never reach a disk. Without such files, as on macOS, it writes temporary files that only this
user can read.
"""

import os
import ssl
import tempfile
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager

from service_precheck.core.causes import Cause
from service_precheck.core.errors import blocked
from service_precheck.system import cleanup, memory_files


@contextmanager
def memory_file(data: bytes) -> Iterator[str]:
    """Yield the path of a file with this data. Raises NotReady (`local`) if that is impossible."""
    with ExitStack() as stack:
        try:
            if (descriptor := memory_files.create("kubeconfig")) is not None:
                path = f"/proc/self/fd/{descriptor}"
            else:
                descriptor, path = tempfile.mkstemp(prefix="service-precheck-")
                cleanup.registry.files.add(path)
                stack.callback(cleanup.remove_file, path)
            stack.callback(os.close, descriptor)
            os.write(descriptor, data)
        except OSError as error:
            seen = f"cannot keep a certificate in memory: {error.strerror}"
            raise blocked(Cause.LOCAL, seen) from error
        yield path


def certificate_error(path: str) -> str:
    """Return the reason why a certificate file is unusable, or an empty text if it is usable."""
    try:
        ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).load_verify_locations(path)
    except ssl.SSLError:
        return "is not a PEM certificate"
    except OSError as error:
        return f"cannot be read: {os.strerror(error.errno or 0)}"
    return ""


def key_error(certificate: str, key: str) -> str:
    """Return why a private key is unusable with a certificate, or "" if it is usable.

    Both arguments are paths of files.
    """
    if not certificate:
        return "needs a certificate, too"
    try:
        # The function `str` returns an empty text, which OpenSSL uses as the password. Without a
        # function, OpenSSL would ask for a password at the terminal.
        ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).load_cert_chain(certificate, key, str)
    except ssl.SSLError as error:
        if error.reason == "KEY_VALUES_MISMATCH":
            return "does not match the certificate"
        return "is not an unencrypted PEM key"
    except OSError as error:
        return f"cannot be read: {os.strerror(error.errno or 0)}"
    return ""
