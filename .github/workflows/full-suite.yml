name: Full suite

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  # No script builds the Debug configuration, which IDEs use.
  debug:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-dotnet@v4
        with:
          dotnet-version: 11.0.x
      - run: dotnet test --filter 'Cost!=full'

  parts:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@v4
      - id: list
        run: |
          source scripts/testing/parts.sh
          echo "names=$(part_names HEAD | jq -Rnc '[inputs]')" >> "$GITHUB_OUTPUT"

  part:
    needs: parts
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.parts.outputs.names) }}
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the upgrade tests build released commits
      - uses: actions/setup-dotnet@v4
        with:
          dotnet-version: 11.0.x
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@v2 # for Kubernetes' API server
        with:
          micromamba-binary-path: ${{ runner.temp }}/micromamba-bin/micromamba
          init-shell: none
      # As root, the script installs what the tests need, and can create network namespaces.
      - run: sudo --preserve-env env "PATH=$PATH:$RUNNER_TEMP/micromamba-bin" scripts/test --part "$PART"
        env:
          PART: ${{ matrix.part }}
      - if: always()
        run: sudo chown -R "$USER" .run
      - if: always()
        uses: actions/upload-artifact@v4
        with:
          name: part-${{ matrix.part }}
          path: .run/parts
          include-hidden-files: true
