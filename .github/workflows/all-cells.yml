# Runs the exhaustive tier and every combination that CI only samples, and explores new random scenarios.
name: All cells

on:
  schedule:
    - cron: "17 2 * * 6"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  shard:
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4, 5, 6]
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-node@8fccf151e3ba8038c300f83b40c8fd1e94f9c5ce # v7.2.0
        with:
          node-version: 26
      - run: npm ci
      - run: |
          . .ci/programs
          npm run test:all -- --shard ${{ matrix.shard }}/${{ strategy.job-total }}
        env:
          ALL_CELLS: 1

  simulate:
    strategy:
      fail-fast: false
      matrix:
        options:
          # Starts at a random scenario, so that each week explores new ones. The log has the number of each failure.
          - --minutes 30
          # Starts at a fixed scenario, so that a miss means that a check has become weaker.
          - --plant all --from 1 --minutes 5
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-node@8fccf151e3ba8038c300f83b40c8fd1e94f9c5ce # v7.2.0
        with:
          node-version: 26
      - run: npm ci
      - run: npm run simulate -- ${{ matrix.options }}
