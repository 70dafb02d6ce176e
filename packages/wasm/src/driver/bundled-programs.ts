import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { checkOneOf, packageFolder } from '@dwcp/base'

/** The programs that come with this package, built from `assembly/`. */
export type BundledWorkload = 'hash-chain' | 'kv' | 'simulation'

const PACKAGE = '@dwcp/wasm'

function fileInPackage(...names: readonly string[]): string {
  const folder = packageFolder(import.meta.url, PACKAGE)
  if (folder !== undefined) return join(folder, ...names)
  throw new Error(
    `the files of ${PACKAGE} are not where they were installed; if it was bundled, say where dist/wasm-worker.js is (workerFile)`,
  )
}

/** The file of the worker thread, which only the build makes. */
export function workerFile(): URL {
  const file = fileInPackage('dist', 'wasm-worker.js')
  if (!existsSync(file)) throw new Error(`${file} is missing; build ${PACKAGE} first`)
  return pathToFileURL(file)
}

/**
 * Where a program that comes with this package is on disk.
 *
 * @public
 */
export function workloadPath(name: BundledWorkload): string {
  checkOneOf('name', name, ['hash-chain', 'kv', 'simulation'])
  return fileInPackage('dist', 'workloads', `${name}.wasm`)
}

/**
 * The binary of a program that comes with this package: `hash-chain`, `kv` or `simulation`.
 *
 * @public
 * @throws ENOENT where the package was not built.
 * @example
 * ```ts
 * import { loadWorkload } from '@dwcp/wasm'
 * const module = await loadWorkload('kv')
 * ```
 */
export async function loadWorkload(name: BundledWorkload): Promise<Uint8Array> {
  return new Uint8Array(await readFile(workloadPath(name)))
}
