packages:
  - packages/*
  - benchmarks
  - examples
  - scripts
catalog:
  '@types/node': ^26
  tsup: 9.0.0
  typescript: 6.0.3
  vitest: 5.1.2
# pnpm always installs the root's dependencies, and `npm start` needs no linters. So they belong to scripts/, and are only linked to the root.
publicHoistPattern:
  - '@arethetypeswrong/cli'
  - '@biomejs/biome'
  - knip
  - oxlint
  - oxlint-tsgolint
  - publint
overrides:
  # The root's links serve only the install by URL: see scripts/lay-out.mjs.
  'dwcp>@dwcp/*:optional': '-'
  # pnpm would install these optional peers, which have 200 MB. Only `npm run test:cloud` needs them, and it installs them itself.
  '@dwcp/cloud>@aws-sdk/client-ec2': '-'
  '@dwcp/cloud>@azure/arm-compute': '-'
  '@dwcp/cloud>@azure/identity': '-'
  '@dwcp/cloud>@googleapis/compute': '-'
allowBuilds:
  esbuild: false
  lmdb: false
  msgpackr-extract: false
  pnpm: false
pmOnFail: ignore
