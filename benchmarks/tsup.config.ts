import { defineConfig, type Options } from 'tsup'

/** It takes inner files of the packages, so it alone is bundled. */
const WIRE = 'suites/fleet/stand-ins/wire.ts'

const common: Options = {
  outDir: 'dist',
  format: ['esm'],
  dts: false,
  // `dist` is not cleaned, because a benchmark may be running from it.
  clean: false,
  silent: true,
  target: 'node26',
  esbuildOptions(options) {
    options.outbase = '.'
    options.conditions = ['@dwcp/source']
  },
}

/** Files are not bundled, because the suites start each other's files as processes. `dist` mirrors the folders. */
export default defineConfig([
  { ...common, entry: ['{corpora,harness,paths,suites,wanlab}/**/*.ts', '!**/*.test.ts', `!${WIRE}`], bundle: false },
  { ...common, entry: [WIRE], splitting: false },
])
