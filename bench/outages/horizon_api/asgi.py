"""Horizon with the client spans of OpenTelemetry, and the guides' lines."""

import os

from horizon.backend import get_application
from opentelemetry.instrumentation.asyncpg import AsyncPGInstrumentor
from opentelemetry.instrumentation.httpx import HTTPXClientInstrumentor
from opentelemetry.instrumentation.redis import RedisInstrumentor
from opentelemetry.instrumentation.sqlalchemy import SQLAlchemyInstrumentor
from opentelemetry.sdk.trace import TracerProvider

from .faults import router

app = get_application()
app.include_router(router)

provider = TracerProvider()
engine = app.state.session_factory.kw["bind"].sync_engine
SQLAlchemyInstrumentor().instrument(tracer_provider=provider, engine=engine)
AsyncPGInstrumentor().instrument(tracer_provider=provider)
HTTPXClientInstrumentor().instrument(tracer_provider=provider)
RedisInstrumentor().instrument(tracer_provider=provider)

if "WITHOUT_MONITOR" not in os.environ:
    from service_precheck import CallLimits, Monitor
    from service_precheck.integrations.opentelemetry import MonitorSpanProcessor

    patient = CallLimits(slow_seconds=30)
    health = Monitor(
        "env(HORIZON__DATABASE__URL)#name=db",
        "env(CACHE_URL)#name=cache",
        f"{os.environ['API_URL']}/health#name=api",
        limits={"api": patient, "requests": patient} if "WITH_LONG_POLLS" in os.environ else {},
    )
    provider.add_span_processor(MonitorSpanProcessor(health))
    app = health.wrap(app, endpoints=False)
    health.serve(int(os.environ["PORT"]), app=os.environ["ADDRESS"])
