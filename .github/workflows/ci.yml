name: ci
on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: '47 0 * * *'
  workflow_call:
permissions:
  contents: read
jobs:
  run:
    # Root on Debian 12, as on the machines this is developed on: the WAN lab makes network namespaces.
    runs-on: ubuntu-latest
    container:
      image: node:26-bookworm
      # QEMU outlives the node that starts it, so an init process must collect it when it ends. The set-up installs QEMU.
      options: --privileged --init
    timeout-minutes: 150
    steps:
      - uses: actions/checkout@v4
        with:
          # The last release is built from the history.
          fetch-depth: 0
      # The container's user does not own the checkout.
      - run: git config --global --add safe.directory "$PWD"
      # The nightly run and a release include the checks that are too slow for each commit.
      - run: .ci/run ${{ github.event_name != 'push' && github.event_name != 'pull_request' && '--all' || '' }}
        env:
          # The slow scenarios are chosen by all commits of a push. The parent of a pull request's merge is its base.
          DWCP_SINCE: ${{ github.event_name == 'push' && github.event.before || '' }}

  # The set-up from a fresh clone, the demo, and the checks that .ci/run --all makes under Wine.
  systems:
    strategy:
      fail-fast: false
      matrix:
        runner: [windows-latest, macos-latest]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 40
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - run: npm start
      - run: npm run test:windows
