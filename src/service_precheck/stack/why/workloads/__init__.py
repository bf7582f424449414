"""What keeps one workload from being up: its pods, or its controller."""
