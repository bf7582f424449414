"""The objects of kinds that Kubernetes itself lacks. `custom` has what they have in common."""
