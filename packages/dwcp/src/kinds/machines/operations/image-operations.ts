import { MAX_ZERO_BYTES, withoutUndefined } from '@dwcp/base'
import { DwcpError, type WorkloadId } from '@dwcp/interface'
import * as v from 'valibot'
import { DEPLOY, type OperationContext, type Operations, operation } from '../../../operations/entry/operation.js'
import { Amount, Base64, Count, EnvValues, Flag, Placement, Status, Text } from '../../../operations/entry/schemas.js'
import { MAX_DISK_IMAGE_BYTES } from '../../image-file.js'
import { MACHINE_KIND } from '../../kind-names.js'

export const Digest: v.GenericSchema<string> = v.pipe(
  v.string(),
  v.regex(/^[0-9a-f]{64}$/, 'it must be a SHA-256 in 64 small hexadecimal digits'),
)
/** The largest container image. */
const MAX_TAR_BYTES = 4 * 2 ** 30
const Duration = v.optional(v.pipe(Amount, v.maxValue(86_400_000)))
export const Label: v.OptionalSchema<v.GenericSchema<string>, undefined> = v.optional(v.pipe(v.string(), v.maxLength(256)))
export const Health: v.OptionalSchema<v.GenericSchema<unknown, false | object>, undefined> = v.optional(
  v.union([
    v.literal(false),
    v.strictObject({ port: v.optional(v.pipe(Count, v.maxValue(65_535))), healthyMs: Duration, deadlineMs: Duration }),
  ]),
)
const Durable = v.object({
  replicas: v.optional(Count),
  takeOverMs: v.optional(Amount),
  whenFewer: v.optional(v.picklist(['wait', 'go on'])),
})

/** Images. A caller sends the bytes, and never names a file of the node. */
export const IMAGE_OPERATIONS: Operations = {
  'image.upload': operation({
    summary:
      'Takes the piece `data` at `offset` of the image with this SHA-256 and length, and keeps that file for ten minutes. The next piece begins at `receivedBytes`. Without `data` it only asks. A disk image needs `isDisk`, and `zeroBytes` stands for a piece of zeros.',
    ...DEPLOY,
    // The audit log records the start, which names the digest.
    isChange: false,
    newArguments: ['isDisk', 'zeroBytes'],
    args: v.object({
      digest: Digest,
      lengthBytes: v.pipe(Count, v.minValue(1)),
      offset: v.optional(Count, 0),
      data: v.optional(Base64, ''),
      isDisk: Flag,
      zeroBytes: v.optional(v.pipe(Count, v.maxValue(MAX_ZERO_BYTES))),
    }),
    result: v.object({ receivedBytes: Count }),
    async handle({ data, isDisk, zeroBytes, ...piece }, { context: { kinds }, programs }) {
      // The image may be for another node, but only a node that runs machines gives it room.
      const maxBytes = Math.min(kinds.require(MACHINE_KIND).maxImageBytes ?? 0, isDisk ? MAX_DISK_IMAGE_BYTES : MAX_TAR_BYTES)
      if (piece.lengthBytes > maxBytes) throw new RangeError(`an image may have ${maxBytes} bytes, not ${piece.lengthBytes}`)
      if (zeroBytes && data !== '') throw new RangeError('a piece has "data" or "zeroBytes", not both')
      const bytes = zeroBytes ? Buffer.alloc(zeroBytes) : Buffer.from(data, 'base64')
      return { receivedBytes: await programs.uploads.take({ ...piece, bytes }) }
    },
  }),

  'run-image': operation({
    summary:
      'Starts the container image that was uploaded under `digest` as a virtual machine. One that is off keeps its volumes, and tries another image under the gate `health`.',
    ...DEPLOY,
    audited: ['id', 'digest', 'on', 'ports', 'allow', 'volumes'],
    newArguments: ['cpu', 'restart', 'volumes', 'replacesImage', 'label', 'health', 'allow'],
    args: v.object({
      digest: Digest,
      ...Placement.entries,
      id: Text,
      ports: v.optional(v.array(Text)),
      allow: v.optional(v.array(Text)),
      command: v.optional(v.array(v.string())),
      env: v.optional(EnvValues),
      memory: v.optional(Text),
      cpus: v.optional(Count),
      cpu: v.optional(Text),
      disk: v.optional(Text),
      volumes: v.optional(v.array(Text)),
      replacesImage: Flag,
      label: Label,
      health: Health,
      restart: v.optional(Text),
      useDisks: v.optional(v.picklist(['blank', 'force'])),
      durable: v.optional(v.union([v.boolean(), Durable])),
    }),
    result: Status,
    handle: (
      {
        digest,
        volumes,
        replacesImage,
        label,
        health,
        ports,
        allow,
        command,
        memory,
        cpus,
        cpu,
        disk,
        restart,
        useDisks,
        durable,
        ...options
      },
      context,
    ) => {
      const { node, principal, programs, signal } = context
      requireUndeclared(options.id, context)
      return programs.uploads.read(digest, (image) =>
        node.run(
          {
            image,
            ...withoutUndefined({
              volumes,
              replacesImage,
              label,
              health,
              ports,
              allow,
              command,
              memory,
              cpus,
              cpu,
              disk,
              restart,
              useDisks,
            }),
          },
          withoutUndefined({
            ...options,
            durable: typeof durable === 'object' ? withoutUndefined(durable) : durable,
            onBehalfOf: principal,
            signal,
          }),
        ),
      )
    },
  }),
}

/** The control loop would undo any version that it has not given. @throws `ERR_CORE_OPERATION` */
export function requireUndeclared(workload: WorkloadId, { context }: OperationContext): void {
  if (!context.rules.declaredOf(workload)?.isImage) return
  const advice = `change its spec and apply that, or type "dwcp rollback ${workload}"`
  throw new DwcpError('ERR_CORE_OPERATION', `the control plane decides the version of ${workload}: ${advice}`, { details: { workload } })
}
