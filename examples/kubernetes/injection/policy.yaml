---
# Adds the gate to each new pod that has the annotation service-precheck/targets.
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata:
  name: precheck
spec:
  matchConstraints:
    resourceRules:
      - {apiGroups: [""], apiVersions: [v1], resources: [pods], operations: [CREATE]}
  matchConditions:
    - name: has-targets
      expression: '"service-precheck/targets" in object.metadata.?annotations.orValue({})'
    - name: has-no-gate
      expression: '!object.spec.?initContainers.orValue([]).exists(c, c.name == "precheck")'
  reinvocationPolicy: Never
  variables:
    # The index of the first init container that is not a sidecar, or -1.
    - name: first
      expression: object.spec.?initContainers.orValue([]).map(c, has(c.restartPolicy)).indexOf(false)
    - name: targets
      expression: string(object.metadata.annotations["service-precheck/targets"])
  mutations:
    - patchType: JSONPatch
      jsonPatch:
        expression: |
          (has(object.spec.initContainers) ? [] : [JSONPatch{op: "add", path: "/spec/initContainers", value: []}]) +
          [JSONPatch{
            op: "add",
            path: "/spec/initContainers/" + (variables.first < 0 ? "-" : string(variables.first)),
            value: Object.spec.initContainers{
              name: "precheck",
              image: "service-precheck",
              imagePullPolicy: "IfNotPresent",
              env: [Object.spec.initContainers.env{name: "PRECHECK_TARGETS", value: variables.targets}],
              resources: Object.spec.initContainers.resources{
                requests: {"cpu": "10m", "memory": "48Mi"},
                limits: {"memory": "48Mi"}
              },
              securityContext: Object.spec.initContainers.securityContext{
                runAsNonRoot: true,
                runAsUser: 65532,
                allowPrivilegeEscalation: false,
                readOnlyRootFilesystem: true,
                capabilities: Object.spec.initContainers.securityContext.capabilities{drop: ["ALL"]},
                seccompProfile: Object.spec.initContainers.securityContext.seccompProfile{type: "RuntimeDefault"}
              }
            }
          }]
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicyBinding
metadata:
  name: precheck
spec:
  policyName: precheck
