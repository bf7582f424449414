# With this, the field `images` of your kustomization also changes the gate's image in a HelmRelease.
images:
  - kind: HelmRelease
    path: spec/postRenderers/kustomize/images/newName
