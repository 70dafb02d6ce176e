import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { buildProgram } from '@dwcp/program'

/** More objects than a shard keeps awake. */
export const CROWD: readonly string[] = Array.from({ length: 40 }, (_, index) => `crowd-${index}`)

/** Builds room.ts with some of its text replaced. */
export function buildRoom(...changes: readonly (readonly [from: string, to: string])[]): Promise<Uint8Array> {
  return buildSource(
    changes.reduce((text, [from, to]) => text.replace(from, to), readFileSync(new URL('room.ts', import.meta.url), 'utf8')),
  )
}

export async function buildSource(source: string): Promise<Uint8Array> {
  const folder = mkdtempSync(join(tmpdir(), 'dwcp-room-'))
  try {
    writeFileSync(join(folder, 'room.ts'), source)
    return await buildProgram(join(folder, 'room.ts'), {
      maxSteps: source.includes('static isUnbounded') ? Number.MAX_SAFE_INTEGER : 300_000,
      maxHeapBytes: 16 << 20,
    })
  } finally {
    rmSync(folder, { recursive: true })
  }
}

/** A later version, whose `upgraded` adds its number to the items. */
export const buildVersion = (version: number, ...changes: readonly (readonly [string, string])[]): Promise<Uint8Array> =>
  buildRoom(
    ['return 1\n  }', `return ${version}\n  }\n  upgraded(former) { this.items = [...former.items, 'v${version}']; /* more */ }`],
    ...changes,
  )

export const SHARED_HEAP = ['static sleeps = true', ''] as const
