packages:
  - packages/*
  - benchmarks
  - examples
  - scripts
catalog:
  '@types/node': ^20
  tsup: 8.5.1
  typescript: 6.0.3
  vitest: 4.1.12
# The root's links serve only the install by URL: see scripts/lay-out.mjs.
ignoredOptionalDependencies:
  - '@dwcp/*'
allowBuilds:
  esbuild: false
  lmdb: false
  msgpackr-extract: false
  pnpm: false
pmOnFail: ignore
