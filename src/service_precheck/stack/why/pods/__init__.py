"""Why a pod cannot start, crashes, or is not ready."""
