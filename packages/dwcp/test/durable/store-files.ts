import { mkdirSync, writeFileSync } from 'node:fs'
import type * as Files from 'node:fs/promises'
import { dirname, join, relative } from 'node:path'
import type { SeededRandom } from '@dwcp/sim'

/** One change to the files. `file` identifies a file whatever its name is. */
export type FileStep = { readonly path: string } & (
  | { readonly kind: 'create' | 'sync'; readonly file: object }
  | { readonly kind: 'write'; readonly file: object; readonly at: number; readonly bytes: Uint8Array }
  | { readonly kind: 'truncate'; readonly file: object; readonly at: number }
  | { readonly kind: 'rename'; readonly file: object; readonly from: string }
  | { readonly kind: 'remove' | 'syncDirectory' }
)

/** Watchers by directory. Each is called before a step in its directory, and can delay it or let it fail. */
export const watchers: Map<string, (step: FileStep) => void | Promise<void>> = new Map()
const files = new Map<string, object>()
const SECTOR_BYTES = 512

async function report(step: FileStep): Promise<void> {
  for (const [directory, watcher] of watchers) if (step.path.startsWith(directory)) await watcher(step)
}

/** The real file system, with every change reported. Syncs are only reported, since {@link filesAfter} decides what is lost. */
export function watched(real: typeof Files): object {
  return {
    ...real,
    async open(path: string, flags = 'r') {
      const isNew = flags.startsWith('w')
      if (isNew) files.set(path, {})
      const file = files.get(path) ?? {}
      if (isNew) await report({ kind: 'create', path, file })
      const handle = await real.open(path, flags)
      const write = handle.write.bind(handle)
      const truncate = handle.truncate.bind(handle)
      return Object.assign(handle, {
        write: (bytes: Uint8Array, from: number, length: number, at: number) =>
          report({ kind: 'write', path, file, at, bytes: Buffer.from(bytes.subarray(from, from + length)) }).then(() =>
            write(bytes, from, length, at),
          ),
        truncate: (at: number) => report({ kind: 'truncate', path, file, at }).then(() => truncate(at)),
        datasync: () => report({ kind: 'sync', path, file }),
        sync: () => report({ kind: 'syncDirectory', path }),
      })
    },
    async link(from: string, path: string) {
      const file = files.get(from) ?? {}
      await real.link(from, path)
      files.set(path, file)
      await report({ kind: 'create', path, file })
    },
    async rename(from: string, path: string) {
      const file = files.get(from) ?? {}
      await report({ kind: 'rename', path, from, file })
      files.set(path, file)
      await real.rename(from, path)
    },
    rm: (path: string) => report({ kind: 'remove', path }).then(() => real.rm(path, { force: true })),
  }
}

/** What is left after a power cut: all that was synced, and any of the other steps and of their sectors. */
export function cutPower(steps: readonly FileStep[], random: SeededRandom): FileStep[] {
  const keptRatio = random.below(3) * 0.4
  return steps.flatMap((step, index): FileStep[] => {
    const isContent = step.kind === 'write' || step.kind === 'truncate'
    const syncs = (later: FileStep): boolean =>
      isContent ? later.kind === 'sync' && later.file === step.file : later.kind === 'syncDirectory' && later.path === dirname(step.path)
    if (steps.slice(index).some(syncs)) return [step]
    if (step.kind !== 'write') return random.chance(keptRatio) ? [step] : []
    const sectors: FileStep[] = []
    for (let from = 0, end = SECTOR_BYTES - (step.at % SECTOR_BYTES); from < step.bytes.length; from = end, end += SECTOR_BYTES) {
      if (random.chance(keptRatio)) sectors.push({ ...step, at: step.at + from, bytes: step.bytes.subarray(from, end) })
    }
    return sectors
  })
}

/** Makes the files in `to` that these steps leave in `from`. @returns the same steps, as if they had been taken in `to`. */
export function filesAfter(steps: readonly FileStep[], from: string, to: string): FileStep[] {
  const move = (path: string): string => join(to, relative(from, path))
  const moved = steps.map((step) => ({ ...step, path: move(step.path), ...(step.kind === 'rename' && { from: move(step.from) }) }))
  const names = new Map<string, object>()
  for (const step of moved) {
    if (step.kind === 'create' || step.kind === 'rename') names.set(step.path, step.file)
    if (step.kind === 'rename') names.delete(step.from)
    if (step.kind === 'remove') names.delete(step.path)
  }
  mkdirSync(join(to, 'wal'))
  for (const [path, file] of names) {
    files.set(path, file)
    writeFileSync(path, contentOf(steps.filter((step) => 'file' in step && step.file === file)))
  }
  return moved
}

function contentOf(steps: readonly FileStep[]): Uint8Array {
  let content = Buffer.alloc(0)
  for (const step of steps) {
    if (step.kind === 'truncate') content = Buffer.concat([content], step.at)
    if (step.kind !== 'write') continue
    if (step.at + step.bytes.length > content.length) content = Buffer.concat([content], step.at + step.bytes.length)
    content.set(step.bytes, step.at)
  }
  return content
}
