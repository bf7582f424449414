"""The ways to describe a release: names and labels, manifests, and a command of Helm."""
