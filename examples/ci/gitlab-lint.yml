# This job fails if a pod in the folder `deploy` can never start, for example because two workloads
# wait for each other. If the manifests do not set their namespace, add `-n NAMESPACE`.
# For a chart or a kustomization, pipe the rendered YAML to `precheck lint -` instead.
lint:
  image: python:3.15
  script:
    - pip install 'service-precheck[cli] @ git+https://github.com/OWNER/service-precheck'
    - precheck lint deploy
