import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { writeModule } from '../src/builder/write-module.ts'
import { snapshotIn } from './shared-snapshot.ts'

const guestFile = (name: string): Buffer => readFileSync(new URL(`../dist/guest/${name}`, import.meta.url))

test('a shared snapshot is taken once, gives the same module, and serves no other options', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'dwcp-snapshots-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const engine = guestFile('engine.wasm')
  const code = '$dwcp.serve({ default: class {} })'
  const table = { lines: new Uint32Array(), files: [] }
  const options = { scripts: [String(guestFile('runtime.js'))], name: 'a.ts', code, table, maxHeapBytes: 16 << 20, maxSteps: 100_000 }
  const build = async (changes = {}): Promise<Uint8Array> => {
    const { memory, ...traits } = await snapshotIn(folder, engine, { ...options, ...changes })
    return writeModule(engine, memory, { source: '', importsEnv: false, ...traits, migrations: [], subtle: [] })
  }
  const files = (): number[] => readdirSync(folder).map((name) => statSync(join(folder, name)).ino)
  const first = await build()
  const stored = files()
  expect([await build(), files()]).toEqual([first, stored])
  expect(await build({ maxSteps: 200_000 })).not.toEqual(first)
  expect(files()).toHaveLength(2)
})
