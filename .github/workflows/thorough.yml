name: Thorough
on:
  schedule:
    - cron: "17 4 * * 1"
  workflow_dispatch:
permissions:
  contents: read
env:
  CI: "true"
jobs:
  postgresql:
    strategy:
      fail-fast: false
      matrix:
        major: [14, 15, 16, 17, 18, 19]
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v6
      - run: rustup update stable && ./setup --ci
      - run: tests/versions/run ${{ matrix.major }}

  thorough:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v6
      - run: rustup update stable && ./setup --ci
      - run: PGWAKE_THOROUGH=1 cargo test --locked
      - run: PGWAKE_THOROUGH=1 cargo test --locked --test more
      - run: target/debug/pgwake drill all

  stalls:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v6
      - run: rustup update stable && ./setup --ci
      - run: tests/stalls/run --locked
      - run: tests/stalls/run --locked --test more

  newest-libraries:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-go@v6
        with:
          go-version: stable
          cache: false
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - run: rustup update stable && ./setup --ci
      - run: tests/libraries/run --million procrastinate pgqueuer graphile-worker pg-boss river
      - run: tests/libraries/run --newest

  time-limits:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v6
      - run: rustup update stable && ./setup --ci
      - run: benches/run.sh worker_limits
