import { type ByteReader, ByteWriter } from '@dwcp/base'
import { malformed, wireReader } from '../../wire/wire-reader.js'
import type { MachineVersions } from '../state/version-tracker.js'

/** A request or version report to the leader, or the leader's answer to a read. */
export type ForwardedRequest =
  | { readonly kind: 'propose'; readonly proposal: Uint8Array }
  | { readonly kind: 'read'; readonly id: number }
  | { readonly kind: 'index'; readonly id: number; readonly index: number }
  /** The command versions that the sender's state machines support. */
  | { readonly kind: 'versions'; readonly versions: MachineVersions }

const KINDS = ['propose', 'read', 'index', 'versions'] as const

export function encodeForwardedRequest(ask: ForwardedRequest): Uint8Array {
  const to = new ByteWriter()
  to.u8(KINDS.indexOf(ask.kind))
  if (ask.kind === 'propose') to.raw(ask.proposal)
  else if (ask.kind === 'versions') writeVersions(to, ask.versions)
  else to.u64(ask.id)
  if (ask.kind === 'index') to.u64(ask.index)
  return to.finish()
}

/** @throws `ERR_ACP_MALFORMED` */
export function decodeForwardedRequest(bytes: Uint8Array): ForwardedRequest {
  const from = wireReader(bytes)
  const kind = KINDS[from.u8()]
  if (kind === undefined) throw malformed('a request of an unknown kind')
  const ask: ForwardedRequest =
    kind === 'propose'
      ? { kind, proposal: from.rest() }
      : kind === 'versions'
        ? { kind, versions: readVersions(from) }
        : kind === 'read'
          ? { kind, id: from.u64() }
          : { kind, id: from.u64(), index: from.u64() }
  from.end()
  return ask
}

function writeVersions(to: ByteWriter, versions: MachineVersions): void {
  to.u16(versions.size)
  for (const [name, [min, max]] of versions) to.text16(name).u32(min).u32(max)
}

function readVersions(from: ByteReader): MachineVersions {
  const versions = new Map<string, readonly [number, number]>()
  for (let left = from.u16(); left > 0; left -= 1) versions.set(from.text16(), [from.u32(), from.u32()])
  return versions
}
