import { tracingChannel } from 'node:diagnostics_channel'
import { checkObject, checkSignal, checkString, isRecord, withoutUndefined } from '@dwcp/base'
import type { Principal } from '@dwcp/interface'
import * as v from 'valibot'
import type { NodeOperations, OperationCaller, OperationDescription, OperationTrace } from '../node/operation-types.js'
import { Name } from '../workloads/message-parser.js'
import { openControl } from './control-adapter.js'
import { forwardOrHandle } from './forwarding.js'
import { type Operation, type OperationContext, type OperationParts, operationError, parseArguments } from './operation.js'
import { OPERATIONS, PEER_CALLS } from './table.js'

const CHANNEL = tracingChannel<unknown, OperationTrace>('dwcp:operation')
const Origin = v.object({ tenant: v.optional(Name), trace: v.optional(Name) })
const PeerRequest = v.object({ kind: Name, ...Origin.entries })

/** Carries out the operations of one node, whichever way they arrive: it checks the right, then the arguments, and then finds the owner. */
export class Dispatcher implements NodeOperations {
  readonly #parts: () => OperationParts

  /** `parts` is a function because the node offers its operations, and they call the node. */
  constructor(parts: () => OperationParts) {
    this.#parts = parts
  }

  list(): readonly OperationDescription[] {
    return [...OPERATIONS].map(([name, { summary, right, forwarding, args, result }]) => {
      return { name, summary, right, isForwarded: forwarding !== undefined, args, result }
    })
  }

  async call(name: string, args: unknown = {}, caller: OperationCaller = {}): Promise<unknown> {
    checkString('name', name)
    checkObject('caller', caller)
    checkSignal(caller.signal)
    const entry = OPERATIONS.get(name)
    if (entry === undefined)
      throw operationError(`there is no operation "${name.slice(0, 40)}"; there are ${[...OPERATIONS.keys()].join(', ')}`)
    const origin = withoutUndefined(parseArguments(Origin, caller))
    return this.#run({ name, entry, args, caller }, (parsed, context) => forwardOrHandle(entry, parsed, { ...context, origin }))
  }

  /** Answers another node. Such a call is never forwarded, so it cannot go round in a circle or gain this node's rights. */
  async answer(principal: Principal, request: unknown, signal: AbortSignal): Promise<unknown> {
    const { kind, ...origin } = parseArguments(PeerRequest, request)
    const called = PEER_CALLS.get(kind)
    if (called === undefined) throw operationError(`this node does not know the call "${kind}"`)
    return this.#run({ ...called, args: request, caller: { ...origin, principal, signal } }, (...call) => called.entry.handle(...call))
  }

  /** Lets the command `dwcp` call the operations. */
  listen(directory: string): Promise<AsyncDisposable> {
    return openControl(directory, this)
  }

  #run(
    {
      name,
      entry,
      args,
      caller,
    }: { readonly name: string; readonly entry: Operation; readonly args: unknown; readonly caller: OperationCaller },
    carryOut: Operation['handle'],
  ): Promise<unknown> {
    const parts = this.#parts()
    const { onEvent, principal, signal = new AbortController().signal, tenant, trace } = caller
    const workload = isRecord(args) && typeof args['workload'] === 'string' ? args['workload'] : undefined
    const context: OperationContext = {
      ...parts,
      principal,
      signal,
      emit: (event) => void onEvent?.(event, { isDroppable: true }),
      send: async (event) => void (await onEvent?.(event, { isDroppable: false })),
    }
    const run = async (): Promise<unknown> => {
      signal.throwIfAborted()
      if (principal !== undefined) parts.context.rights.require(principal, entry.right)
      return carryOut(parseArguments(entry.args, args), context)
    }
    return CHANNEL.tracePromise(run, { node: parts.node.id, operation: name, workload, principal, tenant, trace })
  }
}
