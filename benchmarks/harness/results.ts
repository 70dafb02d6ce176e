import { mkdir, readdir, readFile, rename, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import type { SuiteResult } from './run-suite.js'

/** The folder `benchmarks/`. This file runs from harness/ or from dist/harness/. */
export const BENCHMARKS: string = packageRoot()
const RESULTS = join(BENCHMARKS, 'results')

function packageRoot(): string {
  const parent = dirname(dirname(fileURLToPath(import.meta.url)))
  return parent.endsWith('dist') ? dirname(parent) : parent
}

/** Saves a suite's result for the report, in place of the earlier one. */
export async function keepResult(result: SuiteResult): Promise<string> {
  await mkdir(RESULTS, { recursive: true })
  const file = resultFile(result.suite)
  // The file is renamed when it is complete, so that the earlier result survives if this process ends in the middle.
  await writeFile(`${file}.new`, resultText(result))
  await rename(`${file}.new`, file)
  return file
}

export function resultFile(suite: string): string {
  return join(RESULTS, `${suite}.json`)
}

/** Writes JSON with one row a line, so that a diff shows which figures changed. */
export function resultText({ rows, ...head }: SuiteResult): string {
  const fields = Object.entries(head).filter(([, value]) => value !== undefined)
  const lines = fields.map(([name, value]) => `  "${name}": ${JSON.stringify(value)},\n`)
  return `{\n${lines.join('')}  "rows": [${rows.map((row) => `\n    ${JSON.stringify(row)}`).join(',')}\n  ]\n}\n`
}

/** Returns the saved results, ordered by suite name. */
export async function keptResults(): Promise<SuiteResult[]> {
  const names = (await readdir(RESULTS).catch(() => [])).filter((name) => name.endsWith('.json')).sort()
  return Promise.all(names.map(async (name) => parseResult(await readFile(join(RESULTS, name), 'utf8'), name)))
}

function parseResult(text: string, name: string): SuiteResult {
  const result: SuiteResult = JSON.parse(text)
  if (result.version !== 1)
    throw new Error(`results/${name} has version ${String(result.version)}, this harness reads 1: run the suite again`)
  return result
}
