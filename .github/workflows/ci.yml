# Each change must pass the gate. All jobs run each night, and on request.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.event_name }}-${{ github.event.pull_request.number || github.sha }}
  cancel-in-progress: true

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    container:
      image: golang:1.27-bookworm
      # Tests create namespaces and loop devices, and mount small disks.
      options: --privileged --init --volume /dev:/dev
    env:
      XDG_CACHE_HOME: /var/cache/troupe
      IS_GATE: ${{ github.event_name == 'push' || github.event_name == 'pull_request' }}
    steps:
      - uses: actions/checkout@v5
        with:
          # The plan and the earlier releases come from the history.
          fetch-depth: 0
          persist-credentials: false
      - run: git config --system --add safe.directory '*'
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: |
          micromamba create --quiet --yes --prefix /opt/languages --override-channels --channel conda-forge \
            "python=$(cat .python-version)" openjdk=25 maven=3.10 nodejs=26
          echo /opt/languages/bin >>"$GITHUB_PATH"
      - uses: actions/cache@v4
        if: env.IS_GATE == 'true'
        with:
          path: |
            /go/pkg/mod
            /var/cache/troupe/go-build
            /var/cache/troupe/staticcheck
            /var/cache/troupe/troupe-releases
          key: go-${{ hashFiles('go.sum', '.ci/env', 'tests/ci/table.go') }}
      - run: .ci/run
        if: env.IS_GATE == 'true'
      - run: .ci/run all
        if: env.IS_GATE != 'true'
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: logs
          path: /var/cache/troupe/troupe-ci
