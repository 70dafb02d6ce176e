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
      image: node:20-bookworm
      options: --init
    timeout-minutes: 40
    steps:
      - uses: actions/checkout@v4
        with:
          # The tags tell whether this version was released before.
          fetch-depth: 0
          persist-credentials: false
      # The container's user does not own the checkout, and npm clones it.
      - run: git config --global --add safe.directory '*'
      - run: npm run release
      - uses: actions/upload-artifact@v4
        with:
          name: release
          path: build/release
          if-no-files-found: error

  # Only this job may write, and it installs no dependency.
  publish:
    if: github.ref == 'refs/heads/main'
    needs: [audit, check, build]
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
          node-version: 24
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
