name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  ci:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # scripts/lint compares with the last release
      - uses: actions/setup-dotnet@v4
        with:
          dotnet-version: 11.0.x
      # As root, the script installs etcd and PostgreSQL, and can create network namespaces.
      - run: sudo --preserve-env env "PATH=$PATH" .ci/run
        env:
          AKKAPAXOS_BASE: ${{ github.event.pull_request.base.sha || github.event.before }}
      - if: failure()
        run: sudo chown -R "$USER" .run
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs
          path: .run/tests
          include-hidden-files: true
