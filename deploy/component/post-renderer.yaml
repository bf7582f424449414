# `make docs` generates this file in the repository of service-precheck.
- op: add
  path: /spec/postRenderers/-
  value:
    kustomize:
      images:
        - name: precheck-injected
          newName: service-precheck
      patches:
        # Show the merge patches only the two lists that they extend.
        - target:
            group: apps|batch
            kind: Deployment|StatefulSet|DaemonSet|Job
            labelSelector: service-precheck/inject in (true,first)
          patch: |
            - {op: move, from: /spec/template/spec, path: /spec/template/specHidden}
            - {op: add, path: /spec/template/spec, value: {}}
            - {op: copy, from: /spec/template/specHidden/initContainers, path: /spec/template/spec/initContainers}
            - {op: copy, from: /spec/template/specHidden/volumes, path: /spec/template/spec/volumes}
        # Add the gate before all init containers.
        - target:
            group: apps|batch
            kind: Deployment|StatefulSet|DaemonSet|Job
            labelSelector: service-precheck/inject in (true,first)
          patch: |
            apiVersion: v1
            kind: Any
            metadata: {name: any}
            spec:
              template:
                spec:
                  initContainers:
                    - name: precheck-injected
                      image: precheck-injected
                      imagePullPolicy: IfNotPresent
                      args: [--annotations=/precheck-annotations]
        # Copy settings. Missing ones become null.
        - target:
            group: apps|batch
            kind: Deployment|StatefulSet|DaemonSet|Job
            labelSelector: service-precheck/inject in (true,first)
          patch: |
            - {op: test, path: /spec/template/spec/initContainers/0/name, value: precheck-injected}
            - {op: copy, from: /spec/template/specHidden/containers/0/securityContext, path: /spec/template/spec/initContainers/0/securityContext}
            - {op: copy, from: /spec/template/specHidden/containers/0/resources, path: /spec/template/spec/initContainers/0/resources}
        # Copy the mounts, unless the gate stays first.
        - target:
            group: apps|batch
            kind: Deployment|StatefulSet|DaemonSet|Job
            labelSelector: service-precheck/inject in (true)
          patch: |
            - {op: test, path: /spec/template/spec/initContainers/0/name, value: precheck-injected}
            - {op: copy, from: /spec/template/specHidden/containers/0/volumeMounts, path: /spec/template/spec/initContainers/0/volumeMounts}
        # Drop privileges, and mount the annotations.
        - target:
            group: apps|batch
            kind: Deployment|StatefulSet|DaemonSet|Job
            labelSelector: service-precheck/inject in (true,first)
          patch: |
            apiVersion: v1
            kind: Any
            metadata: {name: any}
            spec:
              template:
                spec:
                  initContainers:
                    - name: precheck-injected
                      securityContext: {privileged: null, capabilities: {add: null}}
                      volumeMounts:
                        - {name: precheck-annotations, mountPath: /precheck-annotations}
                  volumes:
                    - name: precheck-annotations
                      downwardAPI:
                        items:
                          - path: wait-for
                            fieldRef: {apiVersion: v1, fieldPath: "metadata.annotations['service-precheck/wait-for']"}
                          - path: open
                            fieldRef: {apiVersion: v1, fieldPath: "metadata.annotations['service-precheck/open']"}
        # Let the gate exit to get fresh variables.
        - target:
            group: apps|batch
            kind: Deployment|StatefulSet|DaemonSet
            labelSelector: service-precheck/inject in (true,first)
          patch: |
            apiVersion: v1
            kind: Any
            metadata: {name: any}
            spec:
              template:
                spec:
                  volumes:
                    - name: precheck-annotations
                      downwardAPI:
                        items:
                          - path: wait-for
                            fieldRef: {apiVersion: v1, fieldPath: "metadata.annotations['service-precheck/wait-for']"}
                          - path: open
                            fieldRef: {apiVersion: v1, fieldPath: "metadata.annotations['service-precheck/open']"}
                          - path: restarts-always
                            fieldRef: {apiVersion: v1, fieldPath: metadata.name}
        # Copy the variables, and put the other fields back.
        - target:
            group: apps|batch
            kind: Deployment|StatefulSet|DaemonSet|Job
            labelSelector: service-precheck/inject in (true,first)
          patch: |
            - {op: test, path: /spec/template/spec/initContainers/0/name, value: precheck-injected}
            - {op: copy, from: /spec/template/specHidden/containers/0/env, path: /spec/template/spec/initContainers/0/env}
            - {op: copy, from: /spec/template/specHidden/containers/0/envFrom, path: /spec/template/spec/initContainers/0/envFrom}
            - {op: move, from: /spec/template/spec/initContainers, path: /spec/template/specHidden/initContainers}
            - {op: move, from: /spec/template/spec/volumes, path: /spec/template/specHidden/volumes}
            - {op: move, from: /spec/template/specHidden, path: /spec/template/spec}
        # Move the gate to the end.
        - target:
            group: apps|batch
            kind: Deployment|StatefulSet|DaemonSet|Job
            labelSelector: service-precheck/inject in (true)
          patch: |
            - {op: move, from: /spec/template/spec/initContainers/0, path: /spec/template/spec/initContainers/-}
        # Show the merge patches only the two lists that they extend.
        - target:
            group: apps|batch
            kind: CronJob
            labelSelector: service-precheck/inject in (true,first)
          patch: |
            - {op: move, from: /spec/jobTemplate/spec/template/spec, path: /spec/jobTemplate/spec/template/specHidden}
            - {op: add, path: /spec/jobTemplate/spec/template/spec, value: {}}
            - {op: copy, from: /spec/jobTemplate/spec/template/specHidden/initContainers, path: /spec/jobTemplate/spec/template/spec/initContainers}
            - {op: copy, from: /spec/jobTemplate/spec/template/specHidden/volumes, path: /spec/jobTemplate/spec/template/spec/volumes}
        # Add the gate before all init containers.
        - target:
            group: apps|batch
            kind: CronJob
            labelSelector: service-precheck/inject in (true,first)
          patch: |
            apiVersion: v1
            kind: Any
            metadata: {name: any}
            spec:
              jobTemplate:
                spec:
                  template:
                    spec:
                      initContainers:
                        - name: precheck-injected
                          image: precheck-injected
                          imagePullPolicy: IfNotPresent
                          args: [--annotations=/precheck-annotations]
        # Copy settings. Missing ones become null.
        - target:
            group: apps|batch
            kind: CronJob
            labelSelector: service-precheck/inject in (true,first)
          patch: |
            - {op: test, path: /spec/jobTemplate/spec/template/spec/initContainers/0/name, value: precheck-injected}
            - {op: copy, from: /spec/jobTemplate/spec/template/specHidden/containers/0/securityContext, path: /spec/jobTemplate/spec/template/spec/initContainers/0/securityContext}
            - {op: copy, from: /spec/jobTemplate/spec/template/specHidden/containers/0/resources, path: /spec/jobTemplate/spec/template/spec/initContainers/0/resources}
        # Copy the mounts, unless the gate stays first.
        - target:
            group: apps|batch
            kind: CronJob
            labelSelector: service-precheck/inject in (true)
          patch: |
            - {op: test, path: /spec/jobTemplate/spec/template/spec/initContainers/0/name, value: precheck-injected}
            - {op: copy, from: /spec/jobTemplate/spec/template/specHidden/containers/0/volumeMounts, path: /spec/jobTemplate/spec/template/spec/initContainers/0/volumeMounts}
        # Drop privileges, and mount the annotations.
        - target:
            group: apps|batch
            kind: CronJob
            labelSelector: service-precheck/inject in (true,first)
          patch: |
            apiVersion: v1
            kind: Any
            metadata: {name: any}
            spec:
              jobTemplate:
                spec:
                  template:
                    spec:
                      initContainers:
                        - name: precheck-injected
                          securityContext: {privileged: null, capabilities: {add: null}}
                          volumeMounts:
                            - {name: precheck-annotations, mountPath: /precheck-annotations}
                      volumes:
                        - name: precheck-annotations
                          downwardAPI:
                            items:
                              - path: wait-for
                                fieldRef: {apiVersion: v1, fieldPath: "metadata.annotations['service-precheck/wait-for']"}
                              - path: open
                                fieldRef: {apiVersion: v1, fieldPath: "metadata.annotations['service-precheck/open']"}
        # Copy the variables, and put the other fields back.
        - target:
            group: apps|batch
            kind: CronJob
            labelSelector: service-precheck/inject in (true,first)
          patch: |
            - {op: test, path: /spec/jobTemplate/spec/template/spec/initContainers/0/name, value: precheck-injected}
            - {op: copy, from: /spec/jobTemplate/spec/template/specHidden/containers/0/env, path: /spec/jobTemplate/spec/template/spec/initContainers/0/env}
            - {op: copy, from: /spec/jobTemplate/spec/template/specHidden/containers/0/envFrom, path: /spec/jobTemplate/spec/template/spec/initContainers/0/envFrom}
            - {op: move, from: /spec/jobTemplate/spec/template/spec/initContainers, path: /spec/jobTemplate/spec/template/specHidden/initContainers}
            - {op: move, from: /spec/jobTemplate/spec/template/spec/volumes, path: /spec/jobTemplate/spec/template/specHidden/volumes}
            - {op: move, from: /spec/jobTemplate/spec/template/specHidden, path: /spec/jobTemplate/spec/template/spec}
        # Move the gate to the end.
        - target:
            group: apps|batch
            kind: CronJob
            labelSelector: service-precheck/inject in (true)
          patch: |
            - {op: move, from: /spec/jobTemplate/spec/template/spec/initContainers/0, path: /spec/jobTemplate/spec/template/spec/initContainers/-}
