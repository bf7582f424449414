apiVersion: v2
name: shop
description: An app that waits for its cache.
type: application
version: 0.1.0
dependencies:
  - name: precheck
    version: 0.5.0
    repository: file://../precheck
