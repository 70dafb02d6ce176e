// What the relays of two nodes tell each other (docs/internals/wire/machines.md). No message has a path: each end makes its own from the
// token.
import { join } from 'node:path'
import { Count, DigestSchema, frameHeader, Name, parserOf } from '@dwcp/base/moves'
import type { Digest, Parser } from '@dwcp/interface/internal'
import * as v from 'valibot'

export const QUESTION_CHANNEL = 'libvirt'
export const STREAM_CHANNEL = 'libvirt-streams'

/** The target's answer before a migration. */
export interface Welcome {
  /** The target's directory of sockets. The source only compares it with its own. */
  readonly directory: string
  readonly have: readonly Digest[]
}

/** The first frame of a stream. `disks` carries one connection of NBD to the target, and `replies` carries its other direction. */
export type StreamHeader = { readonly token: string } & (
  | { readonly kind: 'memory'; readonly domain: string; readonly pages: number }
  | { readonly kind: 'disks' | 'replies'; readonly connection: number }
)

export const MAX_HEADER_BYTES = 4096
/** A guest has at most 4 TiB. */
export const MAX_PAGES: number = 2 ** 30

const Token = v.pipe(v.string(), v.regex(/^[0-9a-f]{16}$/))

/** With `over`, the source says that the migration of this token has ended. */
export const parseQuestion: Parser<{ readonly domain: string; readonly over?: string }> = parserOf(
  v.object({ domain: Name, over: v.exactOptional(Token) }),
)
export const parseWelcome: Parser<Welcome> = parserOf(v.object({ directory: v.string(), have: v.array(DigestSchema) }))
const HeaderSchema = v.variant('kind', [
  v.object({ kind: v.literal('memory'), token: Token, domain: Name, pages: v.pipe(Count, v.maxValue(MAX_PAGES)) }),
  v.object({ kind: v.picklist(['disks', 'replies']), token: Token, connection: Count }),
])

export function parseHeader(frame: Uint8Array): StreamHeader | undefined {
  const result = v.safeParse(v.pipe(v.string(), v.parseJson(), HeaderSchema), Buffer.from(frame).toString())
  return result.success ? result.output : undefined
}

export const framed = (frame: Uint8Array): Uint8Array => Buffer.concat([frameHeader(frame), frame])

export const headerFrame = (header: StreamHeader): Uint8Array => framed(Buffer.from(JSON.stringify(header)))

export const socketPath = (directory: string, token: string, kind: 'memory' | 'disks'): string => join(directory, `${token}.${kind}`)

/** The name under which the baselines of a domain are kept, apart from those of workloads. */
export const baselineName = (domain: string): string => `libvirt/${domain}`
