# A tag vX.Y.Z publishes the images, the chart, the site, a release page and then the package.
# RELEASING.md lists the settings that this needs. You can run each failed job again.
name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

# Two releases must not move `latest` at the same time.
concurrency: release

env:
  RELEASE_TAG: ${{ github.ref_name }}

jobs:
  build:
    runs-on: ubuntu-24.04
    container:
      image: python:3.14-bookworm
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@11d5960a326750d5838078e36cf38b85af677262 # v4.4.0
        with: {persist-credentials: false}
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      # The tests have run before the tag, with `make test-all`.
      - run: make release-dry-run
      - uses: actions/upload-artifact@ea165f8d65b6e75b540449e92b4886f43607fa02 # v4.6.2
        with:
          name: dist
          overwrite: true
          if-no-files-found: error
          path: |
            dist/*.whl
            dist/*.tar.gz
            dist/*.tar
            dist/*.json
            dist/*.tgz
            dist/*.yaml
            dist/SHA256SUMS

  build-site:
    runs-on: ubuntu-24.04
    container:
      image: python:3.14-bookworm
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@11d5960a326750d5838078e36cf38b85af677262 # v4.4.0
        with: {persist-credentials: false}
      - run: make site
      - uses: actions/upload-pages-artifact@7b1f4a764d45c48632c6b24a0339c27f5614fb0b # v4.0.0
        with:
          path: build/site
          # You can run a failed job again for this long.
          retention-days: 30

  image:
    needs: [build, build-site]
    runs-on: ubuntu-24.04
    container:
      image: python:3.14-bookworm
    timeout-minutes: 15
    environment: release
    permissions:
      contents: read
      packages: write
      id-token: write
    outputs:
      latest: ${{ steps.push.outputs.latest }}
    steps:
      - uses: actions/checkout@11d5960a326750d5838078e36cf38b85af677262 # v4.4.0
        with: {persist-credentials: false}
      - uses: actions/download-artifact@d3f86a106a0bac45b974a628896c90dbdf5c8093 # v4.3.0
        with:
          name: dist
          path: dist
      - uses: sigstore/cosign-installer@7e8b541eb2e61bf99390e1afd4be13a184e9ebc5 # v3.10.1
      - run: apt-get update && apt-get install --yes --no-install-recommends skopeo
      # skopeo stores the login in the file that cosign reads.
      - run: |
          image=$(PYTHONPATH=src python3 -c 'from service_precheck.core import project; print(project.IMAGE)')
          mkdir -p "$HOME/.docker"
          printf '%s' "$PASSWORD" | skopeo login --authfile "$HOME/.docker/config.json" --username "$NAME" --password-stdin "${image%%/*}"
          echo "REGISTRY_AUTH_FILE=$HOME/.docker/config.json" >> "$GITHUB_ENV"
        env:
          NAME: ${{ vars.REGISTRY_USER || github.actor }}
          PASSWORD: ${{ secrets.REGISTRY_PASSWORD || github.token }}
      - id: push
        run: PYTHONPATH=src python3 -m image.release image

  site:
    needs: image
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    environment: github-pages
    permissions:
      pages: write
      id-token: write
    steps:
      # On the job, this condition would also skip the later jobs.
      - if: needs.image.outputs.latest == 'true'
        uses: actions/deploy-pages@d6db90164ac5ed86f2b6aed7e0febac5b3c0c03e # v4.0.5

  page:
    needs: [image, site]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    environment: release
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@d3f86a106a0bac45b974a628896c90dbdf5c8093 # v4.3.0
        with:
          name: dist
          path: dist
      # The page stays a draft until it has all files.
      - run: |
          prerelease=true
          if [[ $RELEASE_TAG =~ ^v[0-9.]+$ ]]; then prerelease=false; fi
          notes="See [the change log](https://github.com/$GH_REPO/blob/$RELEASE_TAG/CHANGELOG.md)."
          gh release view "$RELEASE_TAG" || gh release create "$RELEASE_TAG" --draft --verify-tag --title "$RELEASE_TAG" --notes "$notes"
          gh release upload "$RELEASE_TAG" --clobber dist/*
          gh release edit "$RELEASE_TAG" --draft=false --prerelease="$prerelease" --latest="$LATEST"
        env:
          GH_REPO: ${{ github.repository }}
          GH_TOKEN: ${{ github.token }}
          LATEST: ${{ needs.image.outputs.latest }}

  # This comes last, because nobody can undo it.
  package:
    needs: [build, build-site, image, site, page]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    environment: package
    permissions:
      id-token: write
    steps:
      - uses: actions/download-artifact@d3f86a106a0bac45b974a628896c90dbdf5c8093 # v4.3.0
        with:
          name: dist
          path: dist
      - run: mkdir upload && mv dist/service_precheck-* upload/
      - uses: pypa/gh-action-pypi-publish@release/v1 # zizmor: ignore[unpinned-uses] see RELEASING.md
        with:
          packages-dir: upload
          # An earlier attempt may have uploaded one of the two files.
          skip-existing: ${{ github.run_attempt != '1' }}
