import { buildProgram } from '@dwcp/program'
import type { DwcpNode, Remote } from '../../src/index.ts'
import type Files from './files.ts'

/** Its reserve has 3 MiB. */
export const wasm = { maxMemoryBytes: 12_582_912 }
export const module: Uint8Array = await buildProgram(new URL('files.ts', import.meta.url), { maxHeapBytes: 16 << 20 })

/** Tells whether a call was carried out. It may only be refused because the shard is full. */
export const isTaken = (call: Promise<unknown>): Promise<boolean> =>
  call.then(
    () => true,
    (error: Error) => (error.message.includes('is full') ? false : Promise.reject(error)),
  )

/** Writes until even small files are refused. @returns the sizes of each object's files. */
export async function fill(put: (name: string, lengthBytes: number) => Promise<unknown>): Promise<Map<string, number[]>> {
  const model = new Map<string, number[]>()
  while (await isTaken(put(`user-${model.size}`, 100_000))) model.set(`user-${model.size}`, [100_000])
  const names = [...model.keys()]
  for (const lengthBytes of [100_000, 10_000, 2000])
    for (let at = 0; await isTaken(put(names[at % names.length] ?? '', lengthBytes)); at++)
      model.get(names[at % names.length] ?? '')?.push(lengthBytes)
  return model
}

export const filesOf = (node: DwcpNode, name: string): Remote<Files> => node.program<Files>('files', name)
