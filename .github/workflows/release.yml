# Makes a draft, which a maintainer publishes (docs/internals/releasing.md).
name: Release

on:
  push:
    tags: ["v[0-9]*"]

permissions:
  contents: read

jobs:
  gate:
    uses: ./.github/workflows/debian.yml
    with:
      command: .ci/run

  pack:
    uses: ./.github/workflows/debian.yml
    with:
      command: ./dev release
      artifact: build/dist

  draft:
    needs: [gate, pack]
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: result
      - run: gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --draft --verify-tag --notes-file RELEASE ./*
        env:
          GH_TOKEN: ${{ github.token }}
