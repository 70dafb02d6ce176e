import { withoutUndefined } from '@dwcp/base'
import * as v from 'valibot'
import { OrdersSchema } from '../flags/flag-orders.js'
import { EchoSchema } from '../fleet/flag-exchange.js'
import {
  Epoch,
  ImageSchema,
  NEWS_PAGE,
  NeedsSchema,
  NewsPageSchema,
  ProgramSchema,
  RecordSchema,
  RunSchema,
} from '../fleet/fleet-messages.js'
import { noRoom } from '../fleet/room.js'
import { Name } from '../links/message-parser.js'
import { EffectUsesSchema, whyEffectsFail } from '../programs/calls/effect-uses.js'
import { keptOptionsOf } from '../scheduling/kept-options.js'
import { type OperationContext, type Operations, operation } from './entry/operation.js'
import { PEER_SECURITY } from './security-operations.js'

/** The calls with which nodes place workloads together, by their names on the wire. Only other nodes make them. */
export const PEER_OPERATIONS: Operations = {
  find: operation({
    summary:
      'Gives the epoch of a workload of this node, or 0 if it is starting or arriving. Otherwise `wantsLast` gets the last epoch of that name.',
    right: 'view',
    args: v.object({ workload: Name, isStarting: v.boolean(), wantsLast: v.optional(v.boolean()) }),
    result: v.optional(v.union([Epoch, v.object({ lastEpoch: Epoch })])),
    async handle({ workload, isStarting, wantsLast }, context) {
      const last = wantsLast ? context.runtime.ownership.known(workload) : undefined
      return context.fleet.names.answer(workload, peerOf(context), isStarting) ?? (last && { lastEpoch: last.epoch })
    },
  }),

  program: operation({
    summary: 'Says which program a workload of this node runs, and with which options.',
    right: 'view',
    args: v.object({ workload: Name }),
    result: v.optional(ProgramSchema),
    async handle({ workload }, { context: { room }, runtime: { durable, ownership, table } }) {
      const grant = table.has(workload) ? ownership.known(workload) : undefined
      const isDurable = table.isDurable(workload)
      // A durable workload that is being created has no program yet.
      if (grant === undefined || (isDurable && !grant.active)) return undefined
      const program = isDurable ? durable.current?.program(workload) : undefined
      return { epoch: grant.epoch, isDurable, ...withoutUndefined({ program, options: keptOptionsOf({ durable, room, table }, workload) }) }
    },
  }),

  news: operation({
    summary: "Takes the records of the caller's workloads ahead of gossip.",
    right: 'view',
    args: v.object({ number: Epoch, records: v.pipe(v.array(RecordSchema), v.maxLength(NEWS_PAGE)) }),
    result: v.void(),
    async handle({ number, records }, context) {
      for (const record of records) context.fleet.early.take({ node: peerOf(context), number, record })
    },
  }),

  'news-since': operation({
    summary: 'Gives the next of the records that this node has taken ahead of gossip.',
    right: 'view',
    args: v.object({ position: Epoch }),
    result: NewsPageSchema,
    handle: async ({ position }, { fleet }) => fleet.early.since(position).slice(0, NEWS_PAGE),
  }),

  expect: operation({
    summary: 'Fails unless there is room. If a migration of the workload follows, it gets these needs.',
    right: 'view',
    args: v.object({ workload: Name, needs: NeedsSchema }),
    result: v.void(),
    handle: async ({ workload, needs }, context) => context.context.room.expect(workload, peerOf(context), needs),
  }),

  effects: operation({
    summary: 'Fails unless this node would carry out these effects for the workload.',
    right: 'view',
    args: v.object({ workload: Name, uses: EffectUsesSchema }),
    result: v.void(),
    async handle({ workload, uses }, { context, node }) {
      const why = whyEffectsFail(context, workload, uses)
      if (why !== undefined) throw noRoom(workload, { [node.id]: why })
    },
  }),

  trace: operation({
    summary: 'Announces a traced migration. Whoever traces this node finds the context on the channel of operations.',
    right: 'view',
    args: v.object({ workload: Name }),
    result: v.void(),
    handle: async () => undefined,
  }),

  flags: operation({
    summary: 'Exchanges the orders for flags. Those of a node outside the trusted domain are ignored.',
    right: 'view',
    args: v.object({ orders: OrdersSchema }),
    result: EchoSchema,
    handle: async ({ orders }, context) => context.fleet.flagExchange.answer(peerOf(context), orders),
  }),

  security: PEER_SECURITY,

  checkpoint: operation({
    summary:
      'Sends the caller a checkpoint of a durable workload or the archive of a machine, for a backup. Whoever may move the workload may read it too.',
    right: 'deploy',
    args: v.object({
      workload: Name,
      ticket: v.pipe(v.string(), v.uuid()),
      lanes: v.optional(v.pipe(v.string(), v.uuid())),
      archive: v.optional(
        v.object({
          since: v.exactOptional(Name),
          use: v.exactOptional(v.picklist(['snapshot', 'clone'])),
          snapshot: v.exactOptional(Name),
          file: v.exactOptional(Name),
        }),
      ),
    }),
    result: v.void(),
    handle: (order, context) => context.fleet.checkpoints.send(peerOf(context), order, context.signal),
  }),

  image: operation({
    summary: 'Sends the caller an image that this node keeps for a spec, or a whole upload.',
    right: 'deploy',
    args: v.object({ digest: v.pipe(v.string(), v.regex(/^[0-9a-f]{64}$/)) }),
    result: v.void(),
    handle: ({ digest }, context) => context.programs.images.send(digest, peerOf(context), context.signal),
  }),

  restore: operation({
    summary: 'Replaces the state of a durable program of this node by the checkpoint of a backup.',
    right: 'deploy',
    args: v.object({ workload: Name, epoch: Epoch, image: ImageSchema }),
    result: v.void(),
    handle: (request, { fleet }) => fleet.restores.receive(request),
  }),

  'abandon-copy': operation({
    summary: 'Gives up the only copy of a durable workload of this node, if it is missing or damaged.',
    right: 'deploy',
    args: v.object({ workload: Name, epoch: Epoch }),
    result: v.void(),
    handle: (request, { fleet, node, signal }) => fleet.restores.abandonCopy({ ...request, owner: node.id }, signal),
  }),

  run: operation({
    summary: 'Starts a workload, and gives its epoch.',
    right: 'deploy',
    args: RunSchema,
    result: Epoch,
    handle: (request, context) => context.fleet.starter.runFor(peerOf(context), request, context.signal),
  }),
}

const peerOf = ({ node, principal }: OperationContext): string => principal?.nodeId ?? node.id
