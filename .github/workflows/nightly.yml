name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        tier: [deep, long]
    uses: ./.github/workflows/debian.yml
    with:
      command: ./dev test --${{ matrix.tier }}
