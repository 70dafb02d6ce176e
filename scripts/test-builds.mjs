// Builds what the chosen tests start as processes or threads, so that it is as new as its source.
import { join, sep } from 'node:path'
import { capture, root } from './workspace.mjs'

const BUILDS = {
  benchmarks: [['node_modules/tsup/dist/cli-default.js']],
  'packages/wasm': [['scripts/build-worker.mjs'], ['scripts/build-workloads.mjs']],
  'packages/program': [['scripts/build-guest.mjs']],
}

/** @param {import('vitest/node').TestProject} project */
export function setup({ vitest }) {
  // `npm test` has just built everything.
  if (process.env['npm_lifecycle_event']?.startsWith('test')) return
  for (const [folder, commands] of Object.entries(BUILDS)) {
    const cwd = join(root, folder)
    if (!vitest.state.getPaths().some((path) => path.startsWith(cwd + sep))) continue
    for (const command of commands) capture(process.execPath, command, { cwd })
  }
}
