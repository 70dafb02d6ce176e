// The backup of a workload whose driver an application has added begins with its settings, since the node that writes it may lack the driver.

import { durableSettings } from '@dwcp/base/durable'
import { type DurableSettings, DwcpError, type StoredBytes, type WorkloadSpec } from '@dwcp/interface'
import * as v from 'valibot'
import { isBuiltIn } from '../kinds/kind-names.js'
import { splitHead, withHead } from '../stream-head.js'

/** The head is JSON, padded with spaces to this length. */
const HEAD_BYTES = 8192
const Head = v.pipe(v.string(), v.parseJson(), v.object({ kind: v.string(), settings: v.looseObject({}) }))

/** @throws `ERR_MIGRATION_STATE_INVALID` unless the bytes are the backup of a workload of that kind */
export async function readBackupHead(
  kind: string,
  bytes: AsyncIterable<Uint8Array>,
): Promise<{ readonly settings: DurableSettings; readonly rest: AsyncIterable<Uint8Array> }> {
  const { head, rest } = await splitHead(bytes, HEAD_BYTES)
  const parsed = v.safeParse(Head, head.toString())
  if (parsed.success && parsed.output.kind === kind) return { settings: durableSettings(parsed.output.settings), rest }
  throw new DwcpError('ERR_MIGRATION_STATE_INVALID', `this is no backup of a workload of the kind ${kind}`)
}

/** Puts the head before the bytes that a driver gives. */
export function withBackupHead(kind: string, settings: DurableSettings, bytes: StoredBytes): StoredBytes {
  if (isBuiltIn(kind)) return bytes
  const head = Buffer.alloc(HEAD_BYTES, ' ')
  head.write(JSON.stringify({ kind, settings }))
  return withHead(head, bytes)
}

/** Takes the head off again, if the image of a spec is a backup. */
export function withoutBackupHead(kind: string, spec: WorkloadSpec): WorkloadSpec {
  const { image, isCheckpoint } = spec
  if (isBuiltIn(kind) || isCheckpoint !== true || image === undefined) return spec
  const stream = async function* (): AsyncGenerator<Uint8Array> {
    yield* (await readBackupHead(kind, image.stream())).rest
  }
  return { ...spec, image: { lengthBytes: image.lengthBytes - HEAD_BYTES, stream } }
}
