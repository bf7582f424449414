"""The application for Celery's worker, and the guide's lines."""

import os

from celery.signals import worker_process_init

from .celery import app

__all__ = ["app"]

if "WITHOUT_MONITOR" not in os.environ:
    from service_precheck.integrations.celery import track_tasks
    from service_precheck.integrations.django.monitor import health

    track_tasks(health)

    @worker_process_init.connect
    def serve(**_: object) -> None:
        health.serve(int(os.environ["PORT"]))
