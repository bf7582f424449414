# Pushing a tag vX.Y.Z runs all tests, pushes and signs the image, uploads the Python package, and
# publishes a release page with all files.
#
# Set this up once, before the first release:
#   - the variable IMAGE_REPOSITORY: where to push the image, as REGISTRY/NAME
#   - the variable REGISTRY_USER and the secret REGISTRY_PASSWORD, unless GitHub's token may push there
#   - the environment "package": register it as a trusted publisher at the Python package index
#
# The workflow signs and uploads with its own identity, so it needs no signing key and no password for
# the package index.
name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

env:
  RELEASE_TAG: ${{ github.ref_name }}

jobs:
  build:
    runs-on: ubuntu-latest
    container:
      image: debian:12
      options: --privileged
    timeout-minutes: 90
    steps:
      - run: apt-get update && apt-get install --yes --no-install-recommends ca-certificates git make python3-venv
      - uses: actions/checkout@v4
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-go@v5
        with:
          go-version: "1.26"
          cache: false
      - uses: mamba-org/setup-micromamba@v3
      - run: .ci/run
      - run: make release-check
      - uses: actions/upload-artifact@v4
        with:
          name: dist
          if-no-files-found: error
          path: |
            dist/*.whl
            dist/*.tar.gz
            dist/*.tar
            dist/*.json
            dist/SHA256SUMS

  image:
    needs: build
    runs-on: ubuntu-latest
    timeout-minutes: 15
    permissions:
      contents: read
      packages: write
      id-token: write
    env:
      IMAGE_REPOSITORY: ${{ vars.IMAGE_REPOSITORY }}
    steps:
      - uses: actions/checkout@v4
      - uses: actions/download-artifact@v4
        with:
          name: dist
          path: dist
      - uses: sigstore/cosign-installer@v3
      - run: sudo apt-get update && sudo apt-get install --yes --no-install-recommends skopeo
      # skopeo stores the login in the file that cosign reads.
      - run: |
          mkdir -p "$HOME/.docker"
          printf '%s' "$PASSWORD" | skopeo login --authfile "$HOME/.docker/config.json" --username "$NAME" --password-stdin "${IMAGE_REPOSITORY%%/*}"
          echo "REGISTRY_AUTH_FILE=$HOME/.docker/config.json" >> "$GITHUB_ENV"
        env:
          NAME: ${{ vars.REGISTRY_USER || github.actor }}
          PASSWORD: ${{ secrets.REGISTRY_PASSWORD || github.token }}
      - run: make release-image

  package:
    needs: build
    runs-on: ubuntu-latest
    timeout-minutes: 15
    environment: package
    permissions:
      id-token: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: dist
          path: dist
      - run: mkdir upload && mv dist/service_precheck-* upload/
      - uses: pypa/gh-action-pypi-publish@release/v1
        with:
          packages-dir: upload

  publish:
    needs: [image, package]
    runs-on: ubuntu-latest
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: dist
          path: dist
      - run: gh release create "$RELEASE_TAG" --repo "$GITHUB_REPOSITORY" --verify-tag --title "$RELEASE_TAG" --generate-notes dist/*
        env:
          GH_TOKEN: ${{ github.token }}
