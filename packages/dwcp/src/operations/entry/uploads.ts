// A load balancer gives each request of a caller to another member. So a piece goes to the member that has the most of its upload, and the
// member that is told to use an upload fetches it from there.
import { MAX_ZERO_BYTES, withoutUndefined } from '@dwcp/base'
import type { NodeId } from '@dwcp/interface'
import * as v from 'valibot'
import { membersOf } from '../../certificates/group-members.js'
import { askEach } from '../../fleet/ask-each.js'
import type { HeldImages } from '../../kinds/held-images.js'
import { maxUploadBytes } from '../../kinds/upload-limit.js'
import { DEPLOY, type OperationContext, type Operations, operation } from './operation.js'
import { Base64, Count, Flag } from './schemas.js'

export const Digest: v.GenericSchema<string> = v.pipe(
  v.string(),
  v.regex(/^[0-9a-f]{64}$/, 'it must be a SHA-256 in 64 small hexadecimal digits'),
)
const Piece = v.object({
  digest: Digest,
  lengthBytes: v.pipe(Count, v.minValue(1)),
  offset: v.optional(Count, 0),
  data: v.optional(Base64, ''),
  isDisk: Flag,
  isModule: Flag,
  zeroBytes: v.optional(v.pipe(Count, v.maxValue(MAX_ZERO_BYTES))),
})
const Received = v.object({ receivedBytes: Count })
const Held = v.object({ ...Received.entries, isWhole: v.boolean() })

interface Upload {
  readonly digest: string
  readonly isModule?: boolean | undefined
}

/** Uploads. A caller sends the bytes, and never names a file of the node. */
export const UPLOAD_OPERATIONS: Operations = {
  'image.upload': operation({
    summary:
      'Takes the piece `data` at `offset` of the image with this SHA-256 and length, and keeps that file for ten minutes. The next piece begins at `receivedBytes`. Without `data` it only asks. A disk image needs `isDisk`, and `zeroBytes` stands for a piece of zeros. With `isModule` it is a module, which a start or an upgrade names as `upload`.',
    ...DEPLOY,
    // The audit log records the start, which names the digest.
    isChange: false,
    newArguments: ['isDisk', 'zeroBytes', 'isModule'],
    args: Piece,
    result: Received,
    async handle(piece, context) {
      const isBegunElsewhere = piece.offset > heldOf(piece, context).receivedBytesOf(piece.digest)
      const holder = isBegunElsewhere ? await findHolder(piece, context) : undefined
      if (holder === undefined) return take(piece, context)
      return v.parse(
        Received,
        await context.fleet.calls.call(holder.node, { ...withoutUndefined(piece), kind: 'upload', digest: piece.digest }, context.signal),
      )
    },
  }),
}

export const UPLOAD_PEER_OPERATIONS: Operations = {
  upload: operation({
    summary: 'Takes a piece of an upload that has begun on this node.',
    right: 'deploy',
    args: Piece,
    result: Received,
    handle: take,
  }),

  'find-upload': operation({
    summary: 'Says how much of an upload this node has.',
    right: 'deploy',
    args: v.pick(Piece, ['digest', 'isModule']),
    result: Held,
    async handle(upload, context) {
      const held = heldOf(upload, context)
      return { receivedBytes: held.receivedBytesOf(upload.digest), isWhole: held.has(upload.digest) }
    },
  }),
}

/** Gives the place of an upload on this node, after fetching it if only another member has all of it. */
export async function gatherUpload(upload: Upload, context: OperationContext): Promise<HeldImages> {
  const held = heldOf(upload, context)
  const holder = held.has(upload.digest) ? undefined : await findHolder(upload, context)
  if (holder?.isWhole) await context.programs.images.fetchUpload(held, upload.digest, holder.node, context.signal)
  return held
}

const heldOf = ({ isModule }: Upload, { programs }: OperationContext): HeldImages => (isModule ? programs.modules : programs.uploads)

async function take(
  { data, isDisk, zeroBytes, ...piece }: v.InferOutput<typeof Piece>,
  context: OperationContext,
): Promise<{ receivedBytes: number }> {
  const maxBytes = maxUploadBytes(context.context.kinds, piece.isModule ? 'module' : isDisk ? 'disk' : 'container')
  if (piece.lengthBytes > maxBytes)
    throw new RangeError(`${piece.isModule ? 'a module' : 'an image'} may have ${maxBytes} bytes, not ${piece.lengthBytes}`)
  if (zeroBytes && data !== '') throw new RangeError('a piece has "data" or "zeroBytes", not both')
  const bytes = zeroBytes ? Buffer.alloc(zeroBytes) : Buffer.from(data, 'base64')
  return { receivedBytes: await heldOf(piece, context).take({ ...piece, bytes }) }
}

/** The trusted member that has the most of an upload, if any has some. Only the requests of a caller from afar are spread. */
async function findHolder(
  { digest, isModule = false }: Upload,
  { context: { group }, fleet: { calls, view }, role, signal }: OperationContext,
): Promise<{ readonly node: NodeId; readonly isWhole: boolean } | undefined> {
  const members = new Set(role === undefined || group === undefined ? [] : membersOf(group.group))
  const asked = view
    .nodes()
    .filter(
      ({ id, domain, isSelf, state }) =>
        members.has(id) && !isSelf && state === 'alive' && domain !== 'untrusted' && view.supports(id, 'shared-uploads'),
    )
  const answers = await askEach(asked, async ({ id }) => {
    const held = v.safeParse(Held, await calls.call(id, { kind: 'find-upload', digest, isModule }, signal).catch(() => undefined))
    return held.success && held.output.receivedBytes > 0 ? [{ node: id, ...held.output }] : []
  })
  return answers.flat().sort((one, other) => other.receivedBytes - one.receivedBytes)[0]
}
