# Runs what is too slow or too large for each commit. CONTRIBUTING.md says what each command checks.
name: nightly
on:
  schedule:
    - cron: '17 1 * * *'
  workflow_dispatch:
permissions:
  contents: read
jobs:
  run:
    strategy:
      fail-fast: false
      matrix:
        command:
          - test:long
          - bench:short
          - test:install
          - test:newest
          - test:machines -- images
          - test:machines -- postgresql
          - test:languages
          - test:s3
          - test:cloud
          - test:kube
          - test:kvm -- move
          - test:kvm -- throttle
          - test:kvm -- backup
          - test:kvm -- failover
    runs-on: ubuntu-latest
    container:
      image: node:26-bookworm
      options: --privileged --init
    timeout-minutes: 360
    env:
      CI: 'true'
    steps:
      - uses: actions/checkout@v4
        with:
          # The releases are built from the history.
          fetch-depth: 0
          persist-credentials: false
      # The container's user does not own the checkout, and npm clones it.
      - run: git config --global --add safe.directory '*'
      # The other commands install their servers by themselves, with this micromamba.
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          micromamba-root-path: /opt/tools
          environment-name: tools
          create-args: --channel conda-forge go restic seaweedfs
          init-shell: none
      - run: PATH="$PATH:/opt/tools/envs/tools/bin" npm run ${{ matrix.command }}
