# Fails if a locked dependency has a known vulnerability. Advisories appear without a commit, so it also runs each day.
name: audit
on:
  pull_request:
    paths: [pnpm-lock.yaml]
  push:
    branches: [main]
    paths: [pnpm-lock.yaml]
  schedule:
    - cron: '17 5 * * *'
  workflow_call:
permissions:
  contents: read
jobs:
  audit:
    runs-on: ubuntu-latest
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - run: npm install --global "$(node --print 'require("./package.json").packageManager')"
      - name: What users install
        run: pnpm audit --prod --audit-level moderate
      - name: The tools, and the libraries that our builds copy in
        run: pnpm audit --dev --audit-level high
