import { unlessLate, withoutUndefined } from '@dwcp/base'
import { DwcpError, type NodeId } from '@dwcp/interface'
import * as v from 'valibot'
import type { FleetRequest } from '../fleet/fleet-messages.js'
import { NEWS_WAIT_MS } from '../limits.js'
import { ADMINISTER, type Carrier, type OperationContext, type Operations, operation } from './entry/operation.js'
import { Amount, Described, Flag, NoArguments, NoResult, Text } from './entry/schemas.js'
import { throttle } from './entry/throttle.js'

const SPECS_WAIT_MS = 3_000

const Options = v.object({ timeoutMs: v.optional(Amount), toUntrusted: Flag, prepare: Flag })
const Report = Described('DrainReport')
const Progress = Described('DrainProgress')

/** The operations that empty a node, and open it again. */
export const DRAIN_OPERATIONS: Operations = {
  drain: operation({
    summary:
      'Moves all workloads and copies away from this node, or from another `node` of its Raft group. With `prepare` it only prepares the moves of the machines. Events tell the progress.',
    ...ADMINISTER,
    newArguments: ['node', 'prepare'],
    args: v.object({ ...Options.entries, node: v.optional(Text) }),
    result: Report,
    events: Progress,
    job: {
      kind: 'drain',
      route: ({ node, ...options }, context, { here, there }) =>
        node === undefined || node === context.node.id
          ? here((own) => drain(options, own))
          : passOn(node, { kind: 'drain', ...withoutUndefined(options) }, context, there),
    },
    handle: ({ node: _self, ...options }, context) => drain(options, context),
  }),

  undrain: operation({
    summary:
      'Lets this node take workloads and copies again, or another `node` of its Raft group. A drain that is under way is cancelled, and prepared moves end.',
    ...ADMINISTER,
    newArguments: ['node'],
    args: v.object({ node: v.optional(Text) }),
    result: NoResult,
    async handle({ node }, context) {
      if (node === undefined || node === context.node.id) await undrain(context)
      else await passOn(node, { kind: 'undrain' }, context, (...call) => context.fleet.calls.call(...call, context.signal))
      return null
    },
  }),
}

export const DRAIN_PEER_OPERATIONS: Operations = {
  drain: operation({
    summary: 'Drains this node for another member of its Raft group.',
    right: 'deploy',
    args: Options,
    job: { kind: 'drain' },
    result: Report,
    events: Progress,
    async handle(options, context) {
      requireRaft(context.node.id, context)
      return drain(options, context)
    },
  }),

  undrain: operation({
    summary: 'Ends the drain of this node for another member of its Raft group.',
    right: 'deploy',
    args: NoArguments,
    result: NoResult,
    async handle(_args, context) {
      requireRaft(context.node.id, context)
      await undrain(context)
      return null
    },
  }),
}

function drain(options: v.InferOutput<typeof Options>, { emit, node, signal }: OperationContext<object>): Promise<object> {
  return node.drain({ ...withoutUndefined(options), signal, onProgress: throttle(emit, ({ moved, prepared = moved }) => prepared.length) })
}

async function undrain({ context: { clock, room, rules }, node, runtime, signal }: OperationContext): Promise<void> {
  // A node that has restarted without a majority knows no specs, and obeys none.
  await unlessLate(clock, SPECS_WAIT_MS, rules.refresh('', signal))
  signal.throwIfAborted()
  if (rules.isDrained())
    throw new DwcpError('ERR_CORE_OPERATION', `the spec of ${node.id} drains it: take "drain" out of that spec, and apply it`, {
      details: { node: node.id, reason: 'declared' },
    })
  if (room.isHostGoingDown)
    throw new DwcpError('ERR_CORE_OPERATION', `the host of ${node.id} is shutting down, so its drain cannot be undone`, {
      details: { node: node.id, reason: 'shutting-down' },
    })
  node.fleet.setDraining(false)
  runtime.standbys.end(undefined, 'the drain was undone')
}

async function passOn(node: NodeId, request: FleetRequest, context: OperationContext, there: Carrier['there']): Promise<unknown> {
  const { scheduler, view } = context.fleet
  if (view.member(node) === undefined) throw scheduler.unknownNode(node)
  requireRaft(node, context)
  const isPreparation = 'prepare' in request && request.prepare
  if (isPreparation && !view.supports(node, 'prepared-drains')) {
    const message = `the older version of ${node} takes no "prepare" from other nodes: upgrade it, or run the command there`
    throw new DwcpError('ERR_CORE_OLDER_NODE', message, { details: { node } })
  }
  const result = await there(node, request)
  // The caller's next command should find the change here.
  if (!isPreparation) await view.until(() => view.member(node)?.isDraining === (request.kind === 'drain'), NEWS_WAIT_MS)
  return result
}

/** No peer may administer a node. A member of a Raft group gains nothing here, since it can drain any other by a spec. */
function requireRaft(drained: NodeId, { context, node }: OperationContext): void {
  if (context.group !== undefined && node.group.status().protocol === 'raft') return
  const message = `only in a Raft group does one node drain another: give the command to ${drained} itself`
  throw new DwcpError('ERR_CORE_DENIED', message, { details: { node: drained, right: 'administer' } })
}
