import { basename, extname } from 'node:path'
import { messageOf, readFileLimited, readStreamLimited } from '@dwcp/base'
import { DwcpError, type WorkloadImage } from '@dwcp/interface'
import { loadWorkload } from '@dwcp/wasm/host'
import { type OperationContext, operationError } from '../../operations/entry/operation.js'
import { gatherUpload } from '../../operations/entry/uploads.js'

const BUNDLED = ['hash-chain', 'kv', 'simulation'] as const

/**
 * Loads the `module` in base64, or the `upload`, or else the `program`, which is bundled or a file of this node. It also gives the default name of its
 * workload. @throws `ERR_CORE_FILE`, `ERR_CORE_DENIED`
 */
export async function loadProgram(
  { module: uploaded, program: source, upload: digest }: { readonly [Name in 'module' | 'program' | 'upload']?: string | undefined },
  context: OperationContext,
): Promise<{ readonly module: Uint8Array; readonly name?: string }> {
  const { principal, role } = context
  const { kinds, rights } = context.context
  if (uploaded !== undefined) return { module: new Uint8Array(Buffer.from(uploaded, 'base64')) }
  if (digest !== undefined) {
    const held = await gatherUpload({ digest, isModule: true }, context)
    const read = (image: WorkloadImage): Promise<Uint8Array> =>
      readStreamLimited(image.stream(), 'the upload', { maxBytes: image.lengthBytes })
    return { module: new Uint8Array(await held.read(digest, read)) }
  }
  if (source === undefined) throw operationError('"program" is missing')
  const bundled = BUNDLED.find((name) => name === source)
  if (bundled !== undefined) return { module: await loadWorkload(bundled), name: bundled }
  if (role !== undefined)
    throw new DwcpError(
      'ERR_CORE_DENIED',
      `a caller from afar names no file of the node: send "module", or name one of ${BUNDLED.join(', ')}`,
    )
  if (principal !== undefined) rights.require(principal, 'administer')
  try {
    const module = await readFileLimited(source, { maxBytes: kinds.require().maxImageBytes ?? 0 })
    return { module: new Uint8Array(module), name: basename(source, extname(source)) }
  } catch (cause) {
    const message = `${source}: give a WebAssembly file that can be read, or one of ${BUNDLED.join(', ')} (${messageOf(cause)})`
    throw new DwcpError('ERR_CORE_FILE', message, { cause })
  }
}

/** Finds a module that some copy on this node has, by `sha256:` and its hash. @throws `ERR_CORE_NO_IMAGE`, `ERR_CORE_DENIED` */
export async function loadStored(digest: string, context: OperationContext): Promise<Uint8Array> {
  requireOwnCaller(context)
  const module = await (await context.runtime.durable.programs()).findModule(digest.replace(/^sha256:/, ''))
  if (module !== undefined) return module
  throw new DwcpError('ERR_CORE_NO_IMAGE', `${context.node.id} has no module with that digest: send "module"`)
}

/**
 * A caller who knows a digest has no right to its module, which may be another tenant's and hold its settings.
 * @throws `ERR_CORE_DENIED`
 */
export function requireOwnCaller({ role, tenant }: OperationContext): void {
  if (role !== undefined || tenant !== undefined)
    throw new DwcpError('ERR_CORE_DENIED', 'a caller from afar names no module by its digest: send "module"')
}
