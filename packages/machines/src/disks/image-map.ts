import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import * as v from 'valibot'
import { machineError } from '../errors.js'
import type { DiskRange } from '../qemu/stream/nbd-client.js'

/** A part of an image that may hold data. */
export interface MappedRange extends DiskRange {
  /** Where it lies in the image's own file. Undefined if it is compressed, encrypted, or in a base. */
  readonly fileOffsetBytes: number | undefined
}

const Extent = v.pipe(
  v.string(),
  v.parseJson(),
  v.object({ start: v.number(), length: v.number(), depth: v.number(), zero: v.boolean(), offset: v.optional(v.number()) }),
)

/**
 * Lists the data of an image in its order, and takes no lock. Read as `raw`, any file gives the parts between its holes.
 * @throws `ERR_MACHINE_DISKS` if the image cannot be opened or read
 */
export async function* mapImage(path: string, format: 'qcow2' | 'raw'): AsyncGenerator<MappedRange, void, undefined> {
  const map = spawn('qemu-img', ['map', '-U', '-f', format, '--output=json', path], { stdio: ['ignore', 'pipe', 'pipe'] })
  let complaint = ''
  map.stderr.on('data', (text) => (complaint = (complaint + String(text)).slice(-1000)))
  const closed = once(map, 'close')
  // It is awaited only after the last line.
  closed.catch(() => undefined)
  try {
    for await (const line of createInterface({ input: map.stdout })) {
      const [text] = /\{.*\}/.exec(line) ?? []
      if (text === undefined) continue
      const { depth, length, offset, start, zero } = v.parse(Extent, text)
      if (!zero && length > 0) yield { offsetBytes: start, lengthBytes: length, fileOffsetBytes: depth > 0 ? undefined : offset }
    }
    await closed
    if (map.signalCode !== null) throw new Error(`qemu-img was ended by ${map.signalCode} while it read ${path}`)
    if (map.exitCode !== 0) throw machineError('ERR_MACHINE_DISKS', `${path} cannot be read: ${complaint.trim()}`)
  } finally {
    map.kill()
    map.stdout.destroy()
  }
}
