"""What keeps Flux or Argo CD from making a commit live."""

import math
from dataclasses import dataclass

from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.outlook import Reason


@dataclass(frozen=True)
class Hold:
    """Why an object of Flux or Argo CD has not made a commit live. `words` follow its name.

    quotes: the controller's messages, which may contain secrets.
    tried_at: the time of the failed attempt, if another will follow. Otherwise, it is infinite.
    is_fallback: True if it waits for other objects, so that it counts only while these are up.
    namespaces: those in which it may create workloads that it does not list yet.
    """

    resource: Object
    words: str
    quotes: tuple[str, ...] = ()
    advice: str = ""
    kind: CauseKind = CauseKind.STARTING
    reason: Reason = Reason.OTHER
    tried_at: float = math.inf
    is_fallback: bool = False
    namespaces: frozenset[str] = frozenset()
