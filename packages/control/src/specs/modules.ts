import { createHash } from 'node:crypto'
import type { WorkloadImage } from '@dwcp/interface'
import { controlError } from '../errors.js'

/** The largest module that a node runs by default. */
export const PROGRAM_BYTES_MAX: number = 64 << 20
/** A write of 512 KiB takes several entries of the log, and the first such write waits for every member. */
export const PART_BYTES: number = 256 << 10
const BUNDLED = ['hash-chain', 'kv', 'simulation'] as const

export const DIGEST: RegExp = /^sha256:[0-9a-f]{64}$/
export const isBundled = (text: string): boolean => BUNDLED.some((name) => name === text)
export const isDigest = (text: string): boolean => DIGEST.test(text)
export const digestOf = (bytes: Uint8Array | string): string => `sha256:${createHash('sha256').update(bytes).digest('hex')}`

/** The SHA-256 of an image in hexadecimal digits, as `image.upload` takes it. */
export async function digestOfImage(image: WorkloadImage): Promise<string> {
  const hash = createHash('sha256')
  for await (const piece of image.stream()) hash.update(piece)
  return hash.digest('hex')
}

export async function loadBundled(name: string): Promise<Uint8Array | undefined> {
  const bundled = BUNDLED.find((one) => one === name)
  return bundled && (await import('@dwcp/core/samples')).loadWorkload(bundled)
}

export function requireModule(bytes: Uint8Array, name: string): Uint8Array {
  if (Buffer.from(bytes.subarray(0, 4)).toString('latin1') === '\0asm') return bytes
  throw controlError('ERR_CONTROL_PROGRAM', `${name} is no WebAssembly module`)
}

export interface ProgramPart {
  readonly digest: string
  readonly part: number
  readonly parts: number
  readonly bytes: Uint8Array
}

/** Gives the parts of a module to `put`, until that says that the module is stored. */
export async function sendParts(module: Uint8Array, put: (part: ProgramPart) => Promise<boolean>): Promise<void> {
  const digest = digestOf(module)
  const parts = Math.ceil(module.length / PART_BYTES)
  for (let part = 0; part < parts; part++)
    if (await put({ digest, part, parts, bytes: module.subarray(part * PART_BYTES, (part + 1) * PART_BYTES) })) return
}
