import { withoutUndefined } from '@dwcp/base'
import { DwcpError, type WorkloadId } from '@dwcp/interface'
import * as v from 'valibot'
import { DEPLOY, type OperationContext, type Operations, operation } from '../../operations/entry/operation.js'
import { Amount, Count, EnvValues, Flag, Placement, Status, Text } from '../../operations/entry/schemas.js'
import { Digest, gatherUpload } from '../../operations/entry/uploads.js'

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

/** Container images. */
export const IMAGE_OPERATIONS: Operations = {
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
    handle: async (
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
      const { node, principal, signal } = context
      requireUndeclared(options.id, context)
      return (await gatherUpload({ digest }, context)).read(digest, (image) =>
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
