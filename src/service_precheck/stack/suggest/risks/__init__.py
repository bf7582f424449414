"""Why a gate might never open, besides the deadlocks that `Startup` finds. Start with `reasons`."""
