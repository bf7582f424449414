apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - path: gate.yaml
    target:
      kind: Deployment
      labelSelector: gate=precheck
replacements:
  - source: {kind: ConfigMap, name: precheck, fieldPath: data.targets}
    targets:
      - select: {kind: Deployment, labelSelector: gate=precheck}
        fieldPaths:
          - spec.template.spec.initContainers.[name=precheck].env.[name=PRECHECK_TARGETS].value
# This runs last. It removes the ConfigMap, so that other folders can use the same name.
transformers:
  - |
    apiVersion: builtin
    kind: PatchTransformer
    metadata: {name: remove-targets}
    target: {kind: ConfigMap, name: precheck}
    patch: "{apiVersion: v1, kind: ConfigMap, metadata: {name: precheck}, $patch: delete}"
