name: Soak

on:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  soak:
    runs-on: ubuntu-24.04
    timeout-minutes: 330
    container:
      image: debian:12
      options: --init
    steps:
      - run: apt-get update && apt-get install --yes --no-install-recommends ca-certificates git
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-python@v5
        with:
          python-version-file: .python-version
      - run: pip install 'cmake>=4.4'
      - run: ./tests/run soak 8000 "$GITHUB_RUN_NUMBER"
      - if: failure() || cancelled()
        uses: actions/upload-artifact@v4
        with:
          name: plans
          path: build/soak/*/*.plan
