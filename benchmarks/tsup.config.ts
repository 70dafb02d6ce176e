import { defineConfig } from 'tsup'

/** Files are not bundled, because the suites start each other's files as processes. `dist` mirrors the folders. */
export default defineConfig({
  entry: ['{corpora,harness,paths,suites,wanlab}/**/*.ts', '!**/*.test.ts'],
  outDir: 'dist',
  format: ['esm'],
  bundle: false,
  dts: false,
  // `dist` is not cleaned, because a benchmark may be running from it.
  clean: false,
  silent: true,
  target: 'node26',
  esbuildOptions(options) {
    options.outbase = '.'
  },
})
