import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { buildProgram } from '@dwcp/program'
import { expect } from 'vitest'
import type { DwcpNode } from '../../src/index.ts'

export interface Line {
  readonly name: string
  readonly isOutdated?: true
  readonly fields: Record<string, unknown>
  readonly deep?: readonly unknown[]
}

/** Builds a class, whose source has `SLEEPS` in the place of the value of `static sleeps`. */
export async function buildSource(source: string, sleeps: boolean): Promise<Uint8Array> {
  const folder = mkdtempSync(join(tmpdir(), 'dwcp-export-'))
  try {
    writeFileSync(join(folder, 'class.js'), source.replace('SLEEPS', String(sleeps)))
    return await buildProgram(join(folder, 'class.js'))
  } finally {
    rmSync(folder, { recursive: true })
  }
}

export async function exportOf(node: DwcpNode, workload: string, prefix = '', onPiece?: (text: string) => unknown): Promise<Line[]> {
  let all = ''
  const onEvent = (event: object): unknown => {
    const { text } = event as { text: string }
    all += text
    return onPiece?.(text)
  }
  const result = await node.operations.call('objects.export', { workload, prefix }, { onEvent })
  const lines = all.split('\n')
  expect([lines.pop(), result]).toEqual(['', { count: lines.length }])
  return lines.map((line) => JSON.parse(line))
}
