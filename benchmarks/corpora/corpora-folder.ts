import { randomUUID } from 'node:crypto'
import { access, mkdir, rename, rm } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { BENCHMARKS } from '../harness/results.js'

/** The corpora are built here once and then reused. They take about 1.4 GB with the guests' memory. `DWCP_CORPORA` names another folder. */
export const CORPORA_FOLDER: string = resolve(process.env['DWCP_CORPORA'] ?? join(BENCHMARKS, '..', 'node_modules/.cache/dwcp-corpora'))

/** Thrown if this machine cannot build a corpus: it has no network, is no Debian, or the version is no longer offered. */
export class CorpusAbsent extends Error {}

export async function isPresent(path: string): Promise<boolean> {
  return access(path).then(
    () => true,
    () => false,
  )
}

/**
 * Returns the path of a corpus file or folder, whose name may be an absolute path. If it is missing, `build` writes it under a temporary
 * name first, so that nothing half-written is used.
 */
export async function corpusFile(name: string, build: (path: string) => Promise<void>): Promise<string> {
  const path = resolve(CORPORA_FOLDER, name)
  if (await isPresent(path)) return path
  await mkdir(resolve(path, '..'), { recursive: true })
  const unfinished = `${path}.${process.pid}`
  try {
    await build(unfinished)
    await rename(unfinished, path)
  } finally {
    await rm(unfinished, { recursive: true, force: true })
  }
  return path
}

/** Runs `use` with a temporary folder, which is removed afterwards. */
export async function withScratch<Result>(use: (folder: string) => Promise<Result>): Promise<Result> {
  const folder = join(CORPORA_FOLDER, `scratch-${randomUUID()}`)
  await mkdir(folder, { recursive: true })
  try {
    return await use(folder)
  } finally {
    await rm(folder, { recursive: true, force: true })
  }
}

/** Two versions of some data, each in a file. Without `before` the data is sent for the first time. */
export interface BuiltPair {
  readonly before?: string
  readonly after: string
  /** Describes the data to the reader of a table. */
  readonly kind: string
}
