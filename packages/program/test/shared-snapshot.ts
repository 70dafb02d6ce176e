// In tests this takes the place of the builder's costliest step, so that a run evaluates each class once. See scripts/shared-builds.ts.
import { createHash, randomUUID } from 'node:crypto'
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { deserialize, serialize } from 'node:v8'
import { gunzipSync, gzipSync } from 'node:zlib'
import { expect } from 'vitest'
import { snapshot as takeSnapshot } from '../src/builder/snapshot.ts'

const BUILDER = readFileSync(new URL('../src/builder/snapshot.ts', import.meta.url))

/** The tests of this package always build, since they are about the builder, and require that two builds give the same bytes. */
export const snapshot: typeof takeSnapshot = (engine, options) => {
  const folder = process.env['DWCP_SHARED_BUILDS']
  const { testPath } = expect.getState()
  const mustBuild = folder === undefined || testPath === undefined || testPath.startsWith(join(import.meta.dirname, '../'))
  return mustBuild ? takeSnapshot(engine, options) : snapshotIn(folder, engine, options)
}

/** Reads the snapshot from the folder, or takes it and leaves it there. Two workers may both take it, and neither sees half a file. */
export async function snapshotIn(folder: string, ...[engine, options]: Parameters<typeof takeSnapshot>): ReturnType<typeof takeSnapshot> {
  const path = join(folder, createHash('sha256').update(BUILDER).update(engine).update(JSON.stringify(options)).digest('hex'))
  if (existsSync(path)) {
    const stored = deserialize(gunzipSync(readFileSync(path)))
    // The builder reads the whole buffer below the memory.
    return { ...stored, memory: Buffer.from(new Uint8Array(stored.memory).buffer) }
  }
  const taken = await takeSnapshot(engine, options)
  const temporary = join(folder, randomUUID())
  writeFileSync(temporary, gzipSync(serialize(taken), { level: 1 }))
  renameSync(temporary, path)
  return taken
}
