import { checkNumber } from '@dwcp/base'
import { DwcpError, type HostingDriver, type WorkloadSpec } from '@dwcp/interface'
import { createWasmDriver, moduleTraits, type WasmDriverOptions, type WasmRunOptions, type WasmWorkload } from '@dwcp/wasm/internal/host'
import { bytesOf } from '../kinds/image.js'
import { PROGRAM_KIND } from '../kinds/kind-names.js'

/** A workload of {@link PROGRAM_KIND}. */
export type Program = WasmWorkload

/** The default of the WebAssembly driver. */
const MAX_MODULE_BYTES = 64 << 20

/** Hosts WebAssembly programs. The image of one is its module. The node opens their `ReplicaStore` itself, since that uses its group. */
export function createProgramDriver(options: WasmDriverOptions): HostingDriver & AsyncDisposable {
  const driver = createWasmDriver(options)
  return {
    kind: PROGRAM_KIND,
    capabilities: { requests: true, durable: true, upgrade: true, stop: 'in-place' },
    maxImageBytes: maxModuleBytesOf(options),
    run: async (spec) => driver.run(await programOf(spec, options)),
    target: () => driver.target(),
    [Symbol.asyncDispose]: () => driver.close(),
  }
}

const maxModuleBytesOf = (options: WasmDriverOptions | undefined): number => options?.maxModuleBytes ?? MAX_MODULE_BYTES

/** Reads the module of a spec. @throws `ERR_MIGRATION_UNSUPPORTED` if it is too large. */
export async function programOf({ id, image, seed }: WorkloadSpec, options: WasmDriverOptions | undefined): Promise<WasmRunOptions> {
  if (image === undefined) throw new TypeError(`a workload of the kind ${PROGRAM_KIND} needs its module as "image"`)
  const maxBytes = maxModuleBytesOf(options)
  if (image.lengthBytes > maxBytes) {
    const message = `this node cannot run a module of ${image.lengthBytes} bytes; ${maxBytes} are allowed (maxModuleBytes)`
    throw new DwcpError('ERR_MIGRATION_UNSUPPORTED', message)
  }
  const module = await bytesOf(image)
  if (seed === undefined) return { id, module }
  checkNumber('seed', seed)
  return { id, module, seed }
}

/** Returns the hash of the user's code, if the module was built from a class. */
export const sourceOfProgram = (module: Uint8Array): string | undefined => moduleTraits(module).source
