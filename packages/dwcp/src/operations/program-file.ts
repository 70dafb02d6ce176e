import { basename, extname } from 'node:path'
import { messageOf, readFileLimited } from '@dwcp/base'
import { DwcpError } from '@dwcp/interface'
import { loadWorkload } from '@dwcp/migration'
import type { OperationContext } from './operation.js'

const BUNDLED = ['hash-chain', 'kv', 'simulation'] as const

/** Loads a bundled program, or one from a file of this node, and gives the default name of its workload. @throws `ERR_CORE_FILE` */
export async function loadProgram(
  source: string,
  { context: { kinds, rights }, principal }: OperationContext,
): Promise<{ readonly module: Uint8Array; readonly name: string }> {
  const bundled = BUNDLED.find((name) => name === source)
  if (bundled !== undefined) return { module: await loadWorkload(bundled), name: bundled }
  if (principal !== undefined) rights.require(principal, 'administer')
  try {
    const module = await readFileLimited(source, { maxBytes: kinds.require().maxImageBytes ?? 0 })
    return { module: new Uint8Array(module), name: basename(source, extname(source)) }
  } catch (cause) {
    const message = `${source}: give a WebAssembly file that can be read, or one of ${BUNDLED.join(', ')} (${messageOf(cause)})`
    throw new DwcpError('ERR_CORE_FILE', message, { cause })
  }
}
