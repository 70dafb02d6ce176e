import { withoutUndefined } from '@dwcp/base'
import * as v from 'valibot'
import { DEPLOY, type Operations, operation } from '../../../operations/entry/operation.js'
import { Amount, Base64, Count, EnvValues, Placement, Status, Text } from '../../../operations/entry/schemas.js'
import { MACHINE_KIND } from '../../kind-names.js'

const Digest = v.pipe(v.string(), v.regex(/^[0-9a-f]{64}$/, 'it must be a SHA-256 in 64 small hexadecimal digits'))
const Durable = v.object({
  replicas: v.optional(Count),
  takeOverMs: v.optional(Amount),
  whenFewer: v.optional(v.picklist(['wait', 'go on'])),
})

/** Container images. A caller sends the bytes, and never names a file of the node. */
export const IMAGE_OPERATIONS: Operations = {
  'image.upload': operation({
    summary:
      'Takes the piece `data` at `offset` of the tar file with this SHA-256 and length, and keeps that file for ten minutes. The next piece begins at `receivedBytes`. Without `data` it only asks.',
    ...DEPLOY,
    // The audit log records the start, which names the digest.
    isChange: false,
    args: v.object({
      digest: Digest,
      lengthBytes: v.pipe(Count, v.minValue(1)),
      offset: v.optional(Count, 0),
      data: v.optional(Base64, ''),
    }),
    result: v.object({ receivedBytes: Count }),
    async handle({ data, ...piece }, { context: { kinds }, programs, signal }) {
      // The image may be for another node, but only a node that runs machines gives it room.
      const { maxImageBytes = 0 } = kinds.require(MACHINE_KIND)
      if (piece.lengthBytes > maxImageBytes) throw new RangeError(`an image may have ${maxImageBytes} bytes, not ${piece.lengthBytes}`)
      return { receivedBytes: await programs.uploads.take({ ...piece, bytes: Buffer.from(data, 'base64') }, signal) }
    },
  }),

  'run-image': operation({
    summary: 'Starts the container image that was uploaded under `digest` as a virtual machine. One that is off keeps its disk.',
    ...DEPLOY,
    audited: ['id', 'digest', 'on', 'ports'],
    args: v.object({
      digest: Digest,
      ...Placement.entries,
      id: Text,
      ports: v.optional(v.array(Text)),
      command: v.optional(v.array(v.string())),
      env: v.optional(EnvValues),
      memory: v.optional(Text),
      cpus: v.optional(Count),
      disk: v.optional(Text),
      useDisks: v.optional(v.picklist(['blank', 'force'])),
      durable: v.optional(v.union([v.boolean(), Durable])),
    }),
    result: Status,
    handle: ({ digest, ports, command, memory, cpus, disk, useDisks, durable, ...options }, { node, principal, programs, signal }) =>
      programs.uploads.read(digest, (image) =>
        node.run(
          { image, ...withoutUndefined({ ports, command, memory, cpus, disk, useDisks }) },
          withoutUndefined({
            ...options,
            durable: typeof durable === 'object' ? withoutUndefined(durable) : durable,
            onBehalfOf: principal,
            signal,
          }),
        ),
      ),
  }),
}
