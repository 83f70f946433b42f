name: CI
on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
permissions:
  contents: read
jobs:
  checks:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        part: [lint, test, more, shifts, end-to-end]
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - run: rustup update stable
      - run: .ci/run ${{ matrix.part }}
  packages:
    if: github.workflow == 'CI'
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - run: rustup update stable && ./setup --ci
      - run: .ci/package --debug && .ci/try-packages
  macos:
    # A release builds and tries each platform itself, and leaves out one that fails.
    if: github.workflow == 'CI'
    runs-on: macos-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
      - run: rustup update stable && ./setup
      - run: cargo build --locked
        env:
          RUSTFLAGS: -D warnings
      - run: .ci/demo
  statements:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
      - run: rustup update stable && ./setup --ci
      - run: tests/versions/run --sql 15 19
  workflows:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v6
      - uses: docker://rhysd/actionlint:1.7.12
