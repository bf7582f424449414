"""The middleware counts each request of a Django project once."""

from types import SimpleNamespace

import pytest

from service_precheck import CallLimits
from service_precheck.integrations.django.middleware import RequestMiddleware
from service_precheck.monitor.requests import COUNTED, RequestRecorder


@pytest.mark.parametrize(
    ("meta", "scope", "status", "results"),
    [
        ({}, {}, 200, ["ok"]),
        ({}, {}, 404, ["ok"]),
        ({}, {}, 500, ["failed"]),
        ({"PATH_INFO": "/healthz"}, {}, 500, []),
        ({"HTTP_USER_AGENT": "kube-probe/1.34"}, {}, 500, []),
        ({COUNTED: True}, {}, 500, []),
        ({}, {COUNTED: True}, 500, []),
    ],
)
def test_requests(
    meta: dict[str, object], scope: dict[str, object], status: int, results: list[str]
) -> None:
    """Probes do not count, nor do the requests that the WSGI or ASGI wrapper has counted."""
    recorder = RequestRecorder(CallLimits())

    class Started(RequestMiddleware):
        pass

    Started.recorder = recorder
    response = SimpleNamespace(status_code=status)
    assert Started(lambda _: response)(SimpleNamespace(META=meta, scope=scope)) is response
    tally = recorder.tally()
    assert [call.result for call in (tally.recent if tally else ())] == results
