// Lets the workers of one run share the classes that they build. Child processes and earlier releases build their own.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Plugin } from 'vitest/config'
import { root } from './workspace.mjs'

const PROGRAM = join(root, 'packages', 'program')

/** Gives the builder the step that looks into the run's folder first. */
export const sharedBuilds: Plugin = {
  name: 'shared-builds',
  enforce: 'pre',
  resolveId: (id, importer) =>
    id === './snapshot.js' && importer === join(PROGRAM, 'src', 'builder', 'build-program.ts')
      ? join(PROGRAM, 'test', 'shared-snapshot.ts')
      : undefined,
}

/** Makes that folder, unless another project of the run has. @returns the function that removes it. */
export function setup(): (() => void) | undefined {
  if (process.env['DWCP_SHARED_BUILDS'] !== undefined) return undefined
  const folder = mkdtempSync(join(tmpdir(), 'dwcp-builds-'))
  process.env['DWCP_SHARED_BUILDS'] = folder
  return () => {
    delete process.env['DWCP_SHARED_BUILDS']
    rmSync(folder, { recursive: true })
  }
}
