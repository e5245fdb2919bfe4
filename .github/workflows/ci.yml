name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  gate:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    container:
      image: debian:12
      # Docker's default profile blocks io_uring and the namespaces that some tests create.
      options: --init --privileged
    steps:
      - run: apt-get update && apt-get install --yes --no-install-recommends ca-certificates git
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-python@v5
        with:
          python-version-file: .python-version
      - run: pip install 'cmake>=4.4'
      - uses: actions/setup-go@v5
        with:
          go-version-file: client/go/go.mod
          cache: false
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - run: .ci/run
