"""The shared vocabulary: verdicts, causes, errors and secrets."""
