// Writes layers header by header, since no tar program makes most of the unusual ones. Each character of a text is one byte.
import { createHash } from 'node:crypto'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

export interface Entry {
  readonly name: string
  /** The type flag of tar. */
  readonly type: string
  readonly content?: string | Buffer
  readonly link?: string
  readonly mode?: number
  readonly uid?: number
  readonly gid?: number
  readonly mtime?: number
  readonly pax?: Readonly<Record<string, string>>
  /** Further bytes of the header, by their offsets. */
  readonly fields?: Readonly<Record<number, string>>
}
export type Layer = readonly Entry[] | Buffer

export const GNU_MAGIC = { 257: 'ustar  \0' }
export const octal = (value: number, width: number): string => `${value.toString(8).padStart(width - 1, '0')}\0`

export const file = (name: string, content: string | Buffer = '', more: Partial<Entry> = {}): Entry => ({
  name,
  type: '0',
  content,
  ...more,
})
export const folder = (name: string, more: Partial<Entry> = {}): Entry => ({ name: `${name}/`, type: '5', mode: 0o755, ...more })
export const symlink = (name: string, link: string, more: Partial<Entry> = {}): Entry => ({ name, type: '2', link, mode: 0o777, ...more })
export const hardLink = (name: string, link: string, more: Partial<Entry> = {}): Entry => ({ name, type: '1', link, ...more })

export const tarOf = (layer: Layer): Buffer => (Buffer.isBuffer(layer) ? layer : Buffer.concat([...layer.map(bytesOf), Buffer.alloc(1024)]))

/** Writes an OCI layout. */
export function writeLayout(path: string, config: object, layers: readonly Layer[]): void {
  mkdirSync(join(path, 'blobs/sha256'), { recursive: true })
  const add = (type: string, value: object) => {
    const bytes = Buffer.isBuffer(value) ? value : Buffer.from(JSON.stringify(value))
    const hex = createHash('sha256').update(bytes).digest('hex')
    writeFileSync(join(path, 'blobs/sha256', hex), bytes)
    return { mediaType: `application/vnd.oci.image.${type}`, digest: `sha256:${hex}`, size: bytes.length }
  }
  const blobs = layers.map((layer) => add('layer.v1.tar', tarOf(layer)))
  const rootfs = { type: 'layers', diff_ids: blobs.map(({ digest }) => digest) }
  const image = add('config.v1+json', { os: 'linux', architecture: 'amd64', config, rootfs })
  const manifests = [add('manifest.v1+json', { schemaVersion: 2, config: image, layers: blobs })]
  writeFileSync(join(path, 'index.json'), JSON.stringify({ schemaVersion: 2, manifests }))
  writeFileSync(join(path, 'oci-layout'), JSON.stringify({ imageLayoutVersion: '1.0.0' }))
}

function bytesOf({ content = '', fields, gid = 0, link = '', mode = 0o644, mtime = 1e9, name, pax, type, uid = 0 }: Entry): Buffer {
  const data = Buffer.isBuffer(content) ? content : Buffer.from(content, 'latin1')
  const header = Buffer.alloc(512)
  const numbers = { 100: octal(mode, 8), 108: octal(uid, 8), 116: octal(gid, 8), 124: octal(data.length, 12), 136: octal(mtime, 12) }
  const all = { 0: name.slice(0, 100), ...numbers, 148: ' '.repeat(8), 156: type, 157: link.slice(0, 100), 257: 'ustar\x0000', ...fields }
  for (const [offset, text] of Object.entries(all)) header.write(text, Number(offset), 'latin1')
  const sum = header.reduce((total, byte) => total + byte, 0)
  header.write(octal(sum, 7), 148)
  const extended = pax === undefined ? [] : [bytesOf({ name: 'pax', type: 'x', content: paxRecords(pax) })]
  return Buffer.concat([...extended, header, data, Buffer.alloc(-data.length & 511)])
}

export function paxRecords(pax: Readonly<Record<string, string>>): string {
  const records = Object.entries(pax).map(([key, value]) => ` ${key}=${value}\n`)
  // The length of a record counts its own digits.
  return records.map((text) => `${text.length + `${text.length + `${text.length}`.length}`.length}${text}`).join('')
}
