"""A Celery worker that reports whether its tasks fail, and why.

celery --app tasks worker
"""

from celery import Celery, Task
from celery.signals import worker_init

from service_precheck import Monitor
from service_precheck.integrations.celery import track_tasks

health = Monitor(
    "redis://queue.shop.svc#name=queue",
    "postgresql://app@db.shop.svc/orders#name=db",
)
app = Celery("tasks", broker="redis://queue.shop.svc", backend="redis://queue.shop.svc")
track_tasks(health)


@worker_init.connect
def start_monitor(**_: object) -> None:
    """Start in the worker, and not in programs that only send tasks."""
    health.serve(8081)


@app.task(bind=True, max_retries=None)
def charge(self: Task, order: int) -> str:
    if not health["db"]:
        raise self.retry(countdown=5)
    return f"charged order {order}"
