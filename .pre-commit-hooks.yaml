- id: precheck-lint
  name: precheck lint
  description: Find deadlocks, wrong names and wrong ports in plain Kubernetes manifests.
  language: python
  additional_dependencies: [".[cli]"]
  entry: precheck lint
  # A change in one file can break another, so the hook checks whole folders.
  args: [.]
  pass_filenames: false
  files: \.(ya?ml|json)$
