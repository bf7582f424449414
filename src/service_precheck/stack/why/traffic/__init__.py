"""Why a connection fails: the words for the faults of a route, and what only clients see."""
