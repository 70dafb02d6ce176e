import { basename, extname, resolve } from 'node:path'
import { cacheFolder, messageOf, readFileLimited } from '@dwcp/base'
import type { loadWorkload as load } from '@dwcp/core/samples'
import { isApi } from '../connection/control-socket.js'
import { usageError } from '../errors.js'
import { printNotice } from '../terminal/output.js'

/** The programs that come with `@dwcp/core`. */
export type BundledProgram = Parameters<typeof load>[0]

export const BUNDLED: readonly BundledProgram[] = ['hash-chain', 'kv', 'simulation']

/** The largest module that the node of a command runs. */
const MAX_MODULE_BYTES = 64 << 20

/** Where the command keeps the modules that it has built. */
export const buildsFolder = (): string => cacheFolder('builds')

/** The name of a program's workload, unless its user gives one. */
export const defaultName = (source: string): string => basename(source, extname(source))

/** Whether the file is the source of a class, which the command builds. */
export const isClassFile = (source: string): boolean => /\.[cm]?[jt]sx?$/i.test(source)

/** The arguments that give a program to the node in `directory`. That node may have another working directory, or be far away. */
export async function programArguments(source: string, directory: string): Promise<{ program: string } | { module: string }> {
  if (BUNDLED.some((name) => name === source)) return { program: source }
  if (!isApi(directory) && !isClassFile(source)) return { program: resolve(source) }
  return { module: Buffer.from((await loadProgram(source)).module).toString('base64') }
}

/** Loads a program by its bundled name or from a file, or builds it from a class. It also gives the default name of its workload. */
export async function loadProgram(source: string): Promise<{ readonly module: Uint8Array; readonly name: string }> {
  const bundled = BUNDLED.find((name) => name === source)
  if (bundled !== undefined) {
    const { loadWorkload } = await import('@dwcp/core/samples')
    return { module: await loadWorkload(bundled), name: bundled }
  }
  if (isClassFile(source)) {
    const { buildProgram } = await import('@dwcp/program')
    const module = await buildProgram(source, { cacheFolder: buildsFolder(), onWarning: (text) => printNotice(`warning: ${text}`) })
    if (module.length > MAX_MODULE_BYTES)
      throw usageError(`${source} builds to a module of ${module.length} bytes; ${MAX_MODULE_BYTES} are allowed`)
    return { module, name: defaultName(source) }
  }
  try {
    return { module: new Uint8Array(await readFileLimited(source, { maxBytes: MAX_MODULE_BYTES })), name: defaultName(source) }
  } catch (cause) {
    const reason = messageOf(cause)
    throw usageError(`${source}: give a .ts, .js or .wasm file that can be read, or one of ${BUNDLED.join(', ')} (${reason})`, cause)
  }
}
