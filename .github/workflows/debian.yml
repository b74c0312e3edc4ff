# Runs one command of this tree in a Debian container. The other workflows say which, and when.
name: Run on Debian

on:
  workflow_call:
    inputs:
      command:
        type: string
        required: true
      debian:
        type: string
        default: "12"
      artifact:
        description: A directory to keep, as the artifact "result"
        type: string
        default: ""

permissions:
  contents: read

jobs:
  run:
    name: ${{ inputs.command }}
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    container:
      image: debian:${{ inputs.debian }}
      # Tests mount small disks, create namespaces and start a Docker engine.
      options: --init --privileged --cgroupns host --volume /var/lib/docker
    env:
      CCACHE_DIR: /var/cache/ccache
      CCACHE_MAXSIZE: 1G
    steps:
      - name: Prepare the container
        run: |
          apt-get update
          apt-get install -y --no-install-recommends ca-certificates git
          git config --system safe.directory '*'
          # ./dev needs its own engine, because ports that the runner's engine publishes are not on this container's loopback.
          if mountpoint -q /var/run/docker.sock; then umount /var/run/docker.sock && rm /var/run/docker.sock; fi
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0  # the upgrade tests compile earlier releases
          persist-credentials: false
      # A release is compiled from its sources alone.
      - if: inputs.artifact == ''
        uses: actions/cache@v4
        with:
          path: ${{ env.CCACHE_DIR }}
          key: ccache-${{ inputs.debian }}-${{ inputs.command }}-${{ github.sha }}
          restore-keys: |
            ccache-${{ inputs.debian }}-${{ inputs.command }}-
            ccache-${{ inputs.debian }}-
      # ./dev installs other Redis versions, S3 and Helm with it.
      - if: contains(inputs.command, '--long')
        uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: ${{ inputs.command }}
      - if: inputs.artifact != ''
        uses: actions/upload-artifact@v4
        with:
          name: result
          path: ${{ inputs.artifact }}
          if-no-files-found: error
