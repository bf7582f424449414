"""The scripts that build and release the container image."""
