name: Gate

on:
  pull_request:
  push:
    branches: [main]

permissions:
  contents: read

concurrency:
  group: gate-${{ github.head_ref && github.ref || github.sha }}
  cancel-in-progress: true

jobs:
  gate:
    strategy:
      fail-fast: false
      matrix:
        debian: ["12", "13"]
    uses: ./.github/workflows/debian.yml
    with:
      command: .ci/run
      debian: ${{ matrix.debian }}
