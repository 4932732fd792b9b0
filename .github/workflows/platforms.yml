name: Windows and macOS

on:
  schedule:
    - cron: "47 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  in-process:
    runs-on: ${{ matrix.os }}
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        os: [windows-2025, macos-15]
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-dotnet@v4
        with:
          dotnet-version: 11.0.x
      - run: dotnet build -c Release
      # What CI runs of the projects whose nodes run in the test's own process. The other projects need Linux.
      - run: |
          failed=0
          for project in Tests Kv.Tests Scenarios TestKit.Tests Experiments.Tests Gateway.Tests; do
            dotnet test "tests/AkkaPaxos.$project" -c Release --no-build --filter 'Cost!=full' --blame-hang-timeout 10m \
              --blame-hang-dump-type none --results-directory .run/tests --logger "trx;LogFileName=$project.trx" || failed=1
          done
          exit "$failed"
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs-${{ matrix.os }}
          path: .run/tests
          include-hidden-files: true
