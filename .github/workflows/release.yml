# `gh workflow run release` publishes the head of main under the version in package.json. CONTRIBUTING.md says what it needs.
name: release
on:
  workflow_dispatch:
permissions:
  contents: read
concurrency: release
jobs:
  audit:
    uses: ./.github/workflows/audit.yml

  check:
    uses: ./.github/workflows/ci.yml

  build:
    runs-on: ubuntu-latest
    # The addons need no newer glibc than this image's compilers ask for. The set-up installs the one for arm64, and QEMU.
    container:
      image: node:26-bookworm
      options: --init
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
        with:
          # The tags tell whether this version was released before.
          fetch-depth: 0
          persist-credentials: false
      # The container's user does not own the checkout, and npm clones it.
      - run: git config --global --add safe.directory '*'
      # The addons for musl, macOS and Windows are compiled by Zig, which the release installs from conda-forge.
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: npm run release
      - uses: actions/upload-artifact@v4
        with:
          name: release
          path: build/release
          if-no-files-found: error

  # The build cannot load the addons for musl. Docker is called by hand, because actions do not run in Alpine's containers on arm64.
  alpine:
    needs: build
    strategy:
      matrix:
        runner: [ubuntu-latest, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v4
        with:
          name: release
          path: build/release
      - run: >
          docker run --rm --init --volume "$PWD:/dwcp:ro" --workdir /dwcp node:26-alpine
          sh -c 'apk add --no-cache zstd-libs lz4-libs xxhash && node scripts/release/try-addon.mjs build/release'

  # Nor can it load those for Windows and macOS.
  systems:
    needs: build
    strategy:
      fail-fast: false
      matrix:
        runner: [windows-latest, macos-latest, macos-15-intel]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - uses: actions/download-artifact@v4
        with:
          name: release
          path: build/release
      - run: node scripts/release/try-addon.mjs build/release

  # Only this job may write, and it installs no dependency.
  publish:
    if: github.ref == 'refs/heads/main'
    needs: [audit, check, build, alpine, systems]
    runs-on: ubuntu-latest
    environment: npm
    timeout-minutes: 20
    permissions:
      attestations: write
      contents: write
      id-token: write
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - uses: actions/download-artifact@v4
        with:
          name: release
          path: build/release
      - name: Check the files, and read their version
        id: release
        working-directory: build/release
        run: |
          sha256sum --check SHA256SUMS
          echo "version=$(node --print 'require("../../package.json").version')" >> "$GITHUB_OUTPUT"
      - name: Sign the bill of materials for these tarballs
        uses: actions/attest-sbom@v2
        with:
          subject-path: build/release/*.tgz
          sbom-path: build/release/dwcp-${{ steps.release.outputs.version }}.cdx.json
      - name: Publish with provenance
        env:
          NPM_TOKEN: ${{ secrets.NPM_TOKEN }}
        run: |
          registry=$(npm config get registry)
          echo "${registry#https:}:_authToken=\${NPM_TOKEN}" >> ~/.npmrc
          node scripts/release/publish.mjs build/release
      - name: Tag the commit, and attach the files
        working-directory: build/release
        env:
          GH_TOKEN: ${{ github.token }}
          VERSION: ${{ steps.release.outputs.version }}
        run: |
          prerelease=$([[ $VERSION == *-* ]] && echo true || echo false)
          gh release create "v$VERSION" --target "$GITHUB_SHA" --title "DWCP $VERSION" --notes-file notes.md --prerelease="$prerelease" dwcp-* SHA256SUMS
