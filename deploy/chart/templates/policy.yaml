# Kubernetes adds a gate to each new pod that has the annotation service-precheck/wait-for.
# Default values are spelled out, so that Argo CD sees no drift.
apiVersion: {{ include "service-precheck.apiVersion" . }}
kind: MutatingAdmissionPolicy
metadata:
  name: service-precheck
  annotations:
    # Otherwise, the first pods of the same Application would get no gate.
    argocd.argoproj.io/sync-wave: "-100"
spec:
  # If the policy fails, Kubernetes rejects the annotated pod. Other pods do not match, so errors cannot affect them.
  failurePolicy: Fail
  # A webhook may add sidecars, variables and mounts after this policy has run.
  reinvocationPolicy: IfNeeded
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {{ include "service-precheck.namespaceSelector" . }}
    objectSelector: {}
    resourceRules:
      - {apiGroups: [""], apiVersions: [v1], resources: [pods], operations: [CREATE], scope: Namespaced}
  matchConditions:
    - name: has-a-target
      expression: |
        object.metadata.?annotations[?"service-precheck/wait-for"].orValue("").matches(r"(?m)^\s*[^#\s]")
    # The annotation is one of these words, perhaps with comments.
    - name: is-not-switched-off
      expression: |
        !object.metadata.?annotations[?"service-precheck/wait-for"].orValue("")
          .matches(r"(?i)^(\s*#.*\n)*\s*(false|disabled|none|off)(\s+#.*)*\s*$")
    - name: runs-on-linux
      expression: |
        object.spec.?os.name.or(object.spec.?nodeSelector[?"kubernetes.io/os"]).orValue("") != "windows"
    - name: has-no-gate-of-the-component
      expression: |
        !object.spec.?initContainers.orValue([]).exists(c, c.name == "precheck-injected")
    # A webhook may have put its own program before the command of a gate, as Bank-Vaults does.
    - name: has-no-gate-of-its-own
      expression: |
        !object.spec.?initContainers.orValue([]).exists(c,
          !has(c.restartPolicy) &&
          !("--annotations=/precheck-annotations" in c.?command.orValue([]) + c.?args.orValue([])) &&
          (c.?command[?0].orValue("").matches("(^|/)(service-)?precheck$") ||
            (c.?image.orValue("").matches("(^|/)(service-)?precheck([:@][^/]*)?$") ||
              c.?image.orValue("") == "{{ .Values.image }}") &&
            (!has(c.command) || (c.command + c.?args.orValue([]))
              .exists(word, word.matches("^(/precheck/bin/)?(service-)?precheck$")))))
    # This policy can reject a pod only by failing. The error quotes the expression, including the comment in it.
    - name: has-the-container
      expression: |
        // The annotation service-precheck/container must name a container of the pod.
        object.metadata.annotations[?"service-precheck/container"].optMap(name,
          object.spec.?initContainers.orValue([]).exists(c, c.name == name) ||
          object.spec.containers.filter(c, c.name == name)[0].name != "").orValue(true)
  variables:
    - name: annotations
      expression: object.metadata.annotations
    - name: names
      expression: object.spec.containers.map(c, c.name)
    # The position of the gate that this policy has already added, or -1.
    - name: earlier
      expression: |
        object.spec.?initContainers.orValue([])
          .map(c, "--annotations=/precheck-annotations" in c.?command.orValue([]) + c.?args.orValue([]))
          .indexOf(true)
    # The init containers besides that gate.
    - name: inits
      expression: object.spec.?initContainers.orValue([]).transformList(i, c, i != variables.earlier, c)
    - name: initNames
      expression: variables.inits.map(c, c.name)
    # The position of the init container that the gate copies, or -1 if it copies a main container.
    - name: initIndex
      expression: variables.initNames.indexOf(variables.annotations[?"service-precheck/container"].orValue(""))
    - name: chosen
      expression: |
        variables.annotations[?"service-precheck/container"]
          .or(variables.annotations[?"kubectl.kubernetes.io/default-container"]).orValue("")
    - name: index
      expression: 'variables.chosen in variables.names ? variables.names.indexOf(variables.chosen) : 0'
    - name: app
      expression: |
        variables.initIndex >= 0 ? dyn(variables.inits[variables.initIndex]) : dyn(object.spec.containers[variables.index])
    # The path of that container, once the gate is in its place.
    - name: from
      expression: |
        variables.initIndex >= 0 ?
          "/spec/initContainers/" + string(variables.initIndex + 1) :
          "/spec/containers/" + string(variables.index)
    # After a mesh's init container, the pod has no network until the mesh's proxy runs.
    - name: meshIndex
      expression: |
        variables.initNames.exists(name, name in ["istio-proxy", "linkerd-proxy"]) ? -1 :
          variables.initNames.map(name, name in ["istio-init", "linkerd-init"]).indexOf(true)
    - name: gate
      expression: |
        "/spec/initContainers/" + string(
          variables.initIndex >= 0 ? variables.initIndex :
          variables.meshIndex >= 0 ? variables.meshIndex : size(variables.inits))
    - name: isNameTaken
      expression: '"precheck" in variables.names || "precheck" in variables.initNames'
    - name: pullSecret
      expression: '"{{ .Values.pullSecret }}"'
    - name: fields
      expression: |
        (has(variables.app.env) ? ["/env"] : []) +
        (has(variables.app.envFrom) ? ["/envFrom"] : []) +
        (has(variables.app.volumeMounts) ? ["/volumeMounts"] : []) +
        (has(variables.app.securityContext) ? ["/securityContext"] : []) +
        (has(variables.app.resources) ? ["/resources"] : [])
    # The gate needs no privileges. Without them, Kubernetes forbids Bidirectional mount propagation.
    - name: privileges
      expression: |
        (variables.app.?securityContext.privileged.orValue(false) ? ["/securityContext/privileged"] : []) +
        (variables.app.?securityContext.capabilities.add.hasValue() ? ["/securityContext/capabilities/add"] : []) +
        variables.app.?volumeMounts.orValue([]).transformList(i, mount,
          mount.?mountPropagation.orValue("") == "Bidirectional",
          "/volumeMounts/" + string(i) + "/mountPropagation")
    # With less than 20Mi of memory, the gate may be OOM-killed at each start.
    - name: hasLittleMemory
      expression: |
        quantity(string(variables.app.?resources.limits.memory.orValue("20Mi"))).isLessThan(quantity("20Mi"))
    # The lines of the annotation, without their comments. A # before NAME= starts an option.
    - name: targets
      expression: |
        variables.annotations["service-precheck/wait-for"]
          .findAll(r"(?m)^[ \t]*[^#\s](\S|[ \t]+[^#\s]|[ \t]+#[a-z-]+=)*")
    # A path counts in #OPTION=PATH, in #OPTION=NAME=PATH, and in file://PATH.
    - name: namesAppImage
      expression: |
        variables.annotations["service-precheck/wait-for"].contains("/app-image/") &&
        variables.targets.exists(target, target.matches(r"(#[a-z-]+=([\w.-]+=)?|(^|[(,\s])file://)/app-image/"))
    - name: mountsAppImage
      expression: variables.app.?volumeMounts.orValue([]).exists(m, m.?mountPath.orValue("").matches("^/app-image(/|$)"))
    # An image volume that fails would keep the gate from running, and so from opening.
    - name: isOpen
      expression: |
        !variables.annotations[?"service-precheck/open"].orValue("").matches(r"(?i)^\s*(false|no|off|0|null|)\s*$")
  mutations:
    - patchType: JSONPatch
      jsonPatch:
        # The first patch records the container, because a webhook may put another one before it.
        expression: |
          [JSONPatch{op: "add", path: "/metadata/annotations/service-precheck~1container", value: variables.app.name}] +
          (has(object.spec.initContainers) ? [] : [JSONPatch{op: "add", path: "/spec/initContainers", value: []}]) +
          [variables.earlier >= 0 ?
            JSONPatch{op: "move", from: "/spec/initContainers/" + string(variables.earlier), path: variables.gate} :
            JSONPatch{op: "add", path: variables.gate, value: Object.spec.initContainers{
              name: variables.isNameTaken ? "precheck-gate" : "precheck",
              image: "{{ .Values.image }}",
              imagePullPolicy: "IfNotPresent"
            }}] +
          (variables.earlier >= 0 ? [] :
            [JSONPatch{op: "add", path: variables.gate + "/args", value: ["--annotations=/precheck-annotations"]}]) +
          [JSONPatch{op: "add", path: variables.gate + "/volumeMounts", value: []}] +
          variables.fields.map(field, JSONPatch{op: "copy", from: variables.from + field, path: variables.gate + field}) +
          variables.privileges.map(field, JSONPatch{op: "remove", path: variables.gate + field}) +
          (variables.hasLittleMemory ? ["/resources/limits/memory", "/resources/requests/memory"] : [])
            .map(field, JSONPatch{op: "add", path: variables.gate + field, value: "20Mi"}) +
          [JSONPatch{op: "add", path: variables.gate + "/volumeMounts/-", value:
            {"name": "precheck-annotations", "mountPath": "/precheck-annotations"}}]
    # The gate reads its annotations from files, which the kubelet keeps up to date.
    # The mere file restarts-always allows it to exit, so that it gets fresh variables.
    - patchType: JSONPatch
      jsonPatch:
        expression: |
          object.spec.?volumes.orValue([]).exists(v, v.name == "precheck-annotations") ? [] :
            (has(object.spec.volumes) ? [] : [JSONPatch{op: "add", path: "/spec/volumes", value: []}]) +
            [JSONPatch{op: "add", path: "/spec/volumes/-", value: {
              "name": dyn("precheck-annotations"),
              "downwardAPI": dyn({"items": ["wait-for", "open"].map(name, {
                "path": dyn(name),
                "fieldRef": dyn({"fieldPath": "metadata.annotations['service-precheck/" + name + "']"})
              }) + (object.spec.?restartPolicy.orValue("Always") != "Always" ? [] : [{
                "path": dyn("restarts-always"),
                "fieldRef": dyn({"fieldPath": "metadata.name"})
              }])})
            }}]
    # The gate finds the application's files in /app-image. If the policy runs again, it replaces
    # this volume, because a webhook may have changed the application's image.
    - patchType: JSONPatch
      jsonPatch:
        expression: |
          object.spec.volumes.transformList(i, v, v.name == "precheck-app-image",
            JSONPatch{op: "remove", path: "/spec/volumes/" + string(i)}) +
          (!variables.namesAppImage || variables.mountsAppImage || variables.isOpen ? [] : [
            JSONPatch{op: "add", path: "/spec/volumes/-", value: {
              "name": dyn("precheck-app-image"),
              "image": dyn({
                "reference": variables.app.?image.orValue(""),
                "pullPolicy": variables.app.?imagePullPolicy.orValue("IfNotPresent")
              })
            }},
            JSONPatch{op: "add", path: variables.gate + "/volumeMounts/-", value:
              {"name": dyn("precheck-app-image"), "mountPath": dyn("/app-image"), "readOnly": dyn(true)}}
          ])
    {{- if .Values.pullEarly }}
    # The kubelet pulls the image of a volume before it starts the gate, even if nothing mounts it.
    # If the policy runs again, it keeps the pull policy, which AlwaysPullImages may have changed.
    - patchType: JSONPatch
      jsonPatch:
        expression: |
          variables.isOpen || variables.app.?imagePullPolicy.orValue("") == "Never" ||
          object.spec.volumes.exists(v, v.name != "precheck-early-pull" &&
            v.?image.reference.orValue("") == variables.app.?image.orValue("")) ?
            object.spec.volumes.transformList(i, v, v.name == "precheck-early-pull" && has(v.image),
              JSONPatch{op: "remove", path: "/spec/volumes/" + string(i)}) :
          object.spec.volumes.exists(v, v.name == "precheck-early-pull") ?
            object.spec.volumes.transformList(i, v, v.name == "precheck-early-pull" && has(v.image),
              JSONPatch{op: "add", path: "/spec/volumes/" + string(i) + "/image/reference",
                value: variables.app.?image.orValue("")}) :
            [JSONPatch{op: "add", path: "/spec/volumes/-", value: {
              "name": dyn("precheck-early-pull"),
              "image": dyn({"reference": variables.app.?image.orValue(""), "pullPolicy": dyn("IfNotPresent")})
            }}]
    {{- end }}
    - patchType: JSONPatch
      jsonPatch:
        expression: |
          variables.pullSecret == "" ||
          object.spec.?imagePullSecrets.orValue([]).exists(s, s.?name.orValue("") == variables.pullSecret) ? [] :
            (has(object.spec.imagePullSecrets) ? [] : [JSONPatch{op: "add", path: "/spec/imagePullSecrets", value: []}]) +
            [JSONPatch{op: "add", path: "/spec/imagePullSecrets/-", value: {"name": variables.pullSecret}}]
---
apiVersion: {{ include "service-precheck.apiVersion" . }}
kind: MutatingAdmissionPolicyBinding
metadata:
  name: service-precheck
  annotations:
    argocd.argoproj.io/sync-wave: "-100"
spec:
  policyName: service-precheck
