apiVersion: v2
name: precheck
description: An init container that waits until what a pod depends on can be used.
type: library
version: 0.5.0
appVersion: 0.5.0
