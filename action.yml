name: service-precheck
description: Wait until services are ready, follow a release, or lint Kubernetes manifests.
branding:
  icon: check-circle
  color: green

inputs:
  targets:
    description: The targets to wait for, one per line, such as auto.
  timeout:
    description: Fail after this time. The default is 5m for targets, and 10m for rollout.
  rollout:
    description: The arguments of precheck rollout, such as -f app.yaml or kustomization/apps --revision HEAD. Spaces separate them.
  lint:
    description: The files and folders with plain YAML to lint, one per line.
  namespace:
    description: For lint and rollout, the namespace of objects that do not name one.
  chart:
    description: For lint, the folder of the rendered Helm chart, so that findings point to its files.
  strict:
    description: For lint, set to true to also fail if there are warnings.
    default: "false"
  sarif-file:
    description: For lint, also write the findings to this SARIF file, for GitHub code scanning.
  add-to-path:
    description: Set to true to put precheck on the PATH of the later steps.
    default: "false"
  full:
    description: Set to true to also install the extras sql and aws, which SQLAlchemy targets and IAM authentication need.
    default: "false"

# Inputs reach the scripts only as environment variables, so they cannot become commands.
# Without -I, Python would load modules from the repository of the job.
# In container jobs, this Python finds its library only through LD_LIBRARY_PATH.
runs:
  using: composite
  steps:
    - name: Check the inputs
      if: inputs.targets == '' && inputs.lint == '' && inputs.rollout == '' && inputs.add-to-path != 'true'
      shell: bash
      run: |
        echo "::error::service-precheck has nothing to do; set the input targets, rollout, lint or add-to-path"
        exit 2

    - id: python
      uses: actions/setup-python@ece7cb06caefa5fff74198d8649806c4678c61a1 # v6.3.0
      with:
        python-version: "3.15"
        update-environment: false

    - name: Install service-precheck
      shell: bash
      env:
        PYTHON: ${{ steps.python.outputs.python-path }}
        VARIANT: ${{ inputs.full == 'true' && 'image-full' || 'image' }}
      run: |
        export LD_LIBRARY_PATH="${PYTHON%/bin/*}/lib${LD_LIBRARY_PATH:+:$LD_LIBRARY_PATH}"
        "$PYTHON" -I -m venv "$RUNNER_TEMP/service-precheck"
        pip=("$RUNNER_TEMP/service-precheck/bin/python" -I -m pip install -q --no-deps --no-compile)
        export PIP_DISABLE_PIP_VERSION_CHECK=1
        "${pip[@]}" --require-hashes -r "$GITHUB_ACTION_PATH/requirements/$VARIANT.txt" \
          -r "$GITHUB_ACTION_PATH/requirements/build.txt"
        "${pip[@]}" --no-build-isolation "$GITHUB_ACTION_PATH"

    # The folder has only this script, so the job keeps its own python and pip.
    - name: Add precheck to the PATH
      if: inputs.add-to-path == 'true'
      shell: bash
      env:
        PYTHON: ${{ steps.python.outputs.python-path }}
      run: | # zizmor: ignore[github-env] the path contains no input
        home="$RUNNER_TEMP/service-precheck"
        mkdir -p "$home/path"
        cat >"$home/path/precheck" <<SCRIPT
        #!/usr/bin/env bash
        export LD_LIBRARY_PATH=$(printf %q "${PYTHON%/bin/*}/lib")\${LD_LIBRARY_PATH:+:\$LD_LIBRARY_PATH}
        exec $(printf '%q ' "$home/bin/python" -I "$home/bin/precheck")"\$@"
        SCRIPT
        chmod +x "$home/path/precheck"
        echo "$home/path" >>"$GITHUB_PATH"

    - name: Lint
      if: inputs.lint != ''
      shell: bash
      env:
        PYTHON: ${{ steps.python.outputs.python-path }}
        PATHS: ${{ inputs.lint }}
        NAMESPACE: ${{ inputs.namespace }}
        CHART: ${{ inputs.chart }}
        STRICT: ${{ inputs.strict }}
        SARIF_FILE: ${{ inputs.sarif-file }}
      run: |
        export LD_LIBRARY_PATH="${PYTHON%/bin/*}/lib${LD_LIBRARY_PATH:+:$LD_LIBRARY_PATH}"
        lint=("$RUNNER_TEMP/service-precheck/bin/python" -I -m service_precheck lint)
        [ -z "$NAMESPACE" ] || lint+=("--namespace=$NAMESPACE")
        [ -z "$CHART" ] || lint+=("--chart=$CHART")
        [ -z "$STRICT" ] || lint+=("--strict=$STRICT")
        [ -z "$SARIF_FILE" ] || lint+=("--sarif-file=$SARIF_FILE")
        while read -r path; do
          # A path must not become an option.
          [ -z "$path" ] || lint+=("${path/#-/./-}")
        done <<<"$PATHS"
        echo "::add-matcher::$GITHUB_ACTION_PATH/.github/lint-matcher.json"
        trap 'echo "::remove-matcher owner=precheck-lint::"' EXIT
        "${lint[@]}"

    - name: Follow the release
      if: inputs.rollout != ''
      shell: bash
      env:
        PYTHON: ${{ steps.python.outputs.python-path }}
        ARGUMENTS: ${{ inputs.rollout }}
        NAMESPACE: ${{ inputs.namespace }}
        TIMEOUT: ${{ inputs.timeout }}
      run: |
        export LD_LIBRARY_PATH="${PYTHON%/bin/*}/lib${LD_LIBRARY_PATH:+:$LD_LIBRARY_PATH}"
        rollout=("$RUNNER_TEMP/service-precheck/bin/python" -I -m service_precheck rollout)
        [ -z "$NAMESPACE" ] || rollout+=("--namespace=$NAMESPACE")
        [ -z "$TIMEOUT" ] || rollout+=("--timeout=$TIMEOUT")
        read -ra words <<<"${ARGUMENTS//$'\n'/ }"
        "${rollout[@]}" "${words[@]}"

    - name: Wait
      if: inputs.targets != ''
      shell: bash
      env:
        PYTHON: ${{ steps.python.outputs.python-path }}
        PRECHECK_TARGETS: ${{ inputs.targets }}
        PRECHECK_TIMEOUT: ${{ inputs.timeout || '5m' }}
      run: |
        export LD_LIBRARY_PATH="${PYTHON%/bin/*}/lib${LD_LIBRARY_PATH:+:$LD_LIBRARY_PATH}"
        bin="$RUNNER_TEMP/service-precheck/bin"
        "$bin/python" -I "$bin/service-precheck"
