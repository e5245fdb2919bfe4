name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  files:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    container:
      image: debian:12
      # The optimised server is trained with io_uring, which Docker's default profile blocks.
      options: --init --privileged
    steps:
      - run: apt-get update && apt-get install --yes --no-install-recommends ca-certificates git python3-venv
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: python3 -m venv /opt/cmake && /opt/cmake/bin/pip install 'cmake>=4.4' && ln -s /opt/cmake/bin/cmake /usr/local/bin/
      - run: deploy/release-files --check "$GITHUB_REF_NAME"
      - uses: azure/setup-helm@v4
      - run: deploy/build release tholosd tholos tholos_embedded
      - run: deploy/build-optimised
      - run: deploy/release-files build/release-files build/optimised
      - uses: actions/upload-artifact@v4
        with:
          name: files
          path: build/release-files
          if-no-files-found: error

  image:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: deploy/release-files --check "$GITHUB_REF_NAME"
      - shell: bash
        run: |
          version=${GITHUB_REF_NAME#v}
          docker build -f deploy/container/Dockerfile --build-arg THOLOS_COMMIT="$(git rev-parse HEAD)" -t "tholos:$version" .
          docker save "tholos:$version" | gzip >"tholos-$version-image-amd64.tar.gz"
      - uses: actions/upload-artifact@v4
        with:
          name: image
          path: tholos-*-image-amd64.tar.gz
          if-no-files-found: error

  draft:
    needs: [files, image]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          merge-multiple: true
      - run: sha256sum tholos-*-image-amd64.tar.gz >>SHA256SUMS && sha256sum --check SHA256SUMS
      - run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --title "Tholos ${GITHUB_REF_NAME#v}" --notes "See CHANGELOG.md." ./*
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
