import { tracingChannel } from 'node:diagnostics_channel'
import {
  checkFunction,
  checkObject,
  checkSignal,
  checkString,
  disposable,
  guarded,
  isRecord,
  onAbort,
  refuseUnknown,
  withoutUndefined,
} from '@dwcp/base'
import { DwcpError, type Principal } from '@dwcp/interface'
import * as v from 'valibot'
import { JobTicketSchema } from '../jobs/job-types.js'
import { Name } from '../links/message-parser.js'
import {
  type AddedOperation,
  type NodeOperations,
  type OperationCaller,
  type OperationChange,
  type OperationDescription,
  type OperationTrace,
  ROLES,
  type Role,
} from '../node/operation-types.js'
import { callAsTenant, specNameError } from '../rulebook.js'
import { checkArguments } from './check-arguments.js'
import { openControl } from './control-adapter.js'
import { isDryRun } from './entry/dry-run.js'
import { forwardOrHandle, handleAsOwner } from './entry/forwarding.js'
import { withProvenAbsence } from './entry/majority.js'
import {
  type Carrier,
  completed,
  type Operation,
  type OperationContext,
  type OperationParts,
  operationError,
  parseArguments,
} from './entry/operation.js'
import { JobRunner, runnerOf } from './jobs/job-runner.js'
import { OPERATIONS, PEER_CALLS } from './table.js'

const CHANNEL = tracingChannel<OperationTrace>('dwcp:operation')
const Origin = v.object({ tenant: v.optional(Name), trace: v.optional(Name) })
const Subject = v.object({ workload: v.string() })
const OnBehalfOf = v.object({ nodeId: Name, roles: v.array(Name), domain: v.picklist(['trusted', 'untrusted']) })
const PeerRequest = v.object({
  kind: Name,
  ...Origin.entries,
  onBehalfOf: v.optional(OnBehalfOf),
  isStrict: v.optional(v.boolean()),
  job: v.optional(JobTicketSchema),
})

const CALLER = 'principal user role tenant trace signal keepsJob onEvent onWarning isStrict query'
/** These arguments only name things. All others may hold a secret or a payload. */
const AUDITED =
  'workload uid expectedNode id name machine program on to node domain add learn remove protocol force key prefix map file role'.split(' ')

interface Call {
  readonly name: string
  readonly entry: Operation
  readonly args: unknown
  readonly caller: OperationCaller
  /** Whether unknown arguments are ignored without a word. */
  readonly isUnchecked?: boolean
}

/** Carries out the operations of one node, whichever way they arrive: it checks the right, then the arguments, and then finds the owner. */
export class Dispatcher implements NodeOperations {
  readonly #parts: () => OperationParts
  readonly #table = new Map(OPERATIONS)
  readonly #listeners = new Set<(change: OperationChange) => unknown>()

  /** `parts` is a function because the node offers its operations, and they call the node. */
  constructor(parts: () => OperationParts) {
    this.#parts = parts
  }

  list(): readonly OperationDescription[] {
    return [...this.#table].map(([name, entry]) => {
      const { summary, right, role, tenants, forwarding, args, result, events, newArguments } = entry
      return {
        name,
        summary,
        right,
        role,
        tenants,
        isForwarded: forwarding !== undefined,
        args,
        result,
        events,
        newArguments,
        isJob: entry.job !== undefined,
        isRead: entry.isRead ?? right === 'view',
        hasPreview: entry.preview !== undefined,
      }
    })
  }

  async call(name: string, args: unknown = {}, caller: OperationCaller = {}): Promise<unknown> {
    checkString('name', name)
    checkObject('caller', caller)
    checkSignal(caller.signal)
    refuseUnknown('operations.call', caller, [CALLER])
    const entry = this.#table.get(name)
    if (entry === undefined)
      throw operationError(`there is no operation "${name.slice(0, 40)}"; there are ${[...this.#table.keys()].join(', ')}`)
    const origin = withoutUndefined({ ...parseArguments(Origin, caller), onBehalfOf: caller.principal })
    const order: Operation['handle'] = async (given, context) => {
      const { args: parsed, key } = splitKey(entry, given)
      // A tenant must not learn where a foreign workload is, or whether it exists, and must leave no job about one.
      const isConfined = (entry.forwarding ?? entry.job) !== undefined && caller.role !== undefined && v.is(Subject, parsed)
      const confined = (work: () => Promise<unknown>): Promise<unknown> =>
        isConfined ? callAsTenant(caller.tenant, parsed.workload, work) : work()
      const carryOut = (own: OperationContext<object>, carrier?: Carrier): Promise<unknown> =>
        this.#audit({ name, entry, args: parsed, caller }, () =>
          confined(async () => {
            if (entry.right !== 'request') await own.fleet.news.refresh()
            if (entry.needsOneWorkload && v.is(Subject, parsed)) await requireOneWorkload(parsed.workload, own)
            return forwardOrHandle(entry, parsed, { ...own, origin }, carrier)
          }),
        )
      if (entry.job === undefined || isDryRun(parsed)) return carryOut(context)
      const cancel = new AbortController()
      const left = new AbortController()
      const { emit, signal } = context
      using _aborts = onAbort(signal, () => (caller.keepsJob?.(signal.reason) ? left : cancel).abort(signal.reason))
      const own = { ...context, signal: cancel.signal, emit: (event: object): void => void (left.signal.aborted || emit(event)) }
      const jobs = runnerOf(context)
      const ordered = { operation: name, kind: entry.job.kind, args: Object(parsed), named: namedArguments(entry, parsed), key }
      return await jobs.order(jobs.ticketFor(ordered, context), own, left.signal, (carrier) => carryOut(own, carrier))
    }
    return this.#run({ name, entry, args, caller }, (given, context) => withProvenAbsence(given, context, () => order(given, context)))
  }

  add(operations: Readonly<Record<string, AddedOperation>>): Disposable {
    checkObject('operations', operations)
    const entries = Object.entries(operations).map(([name, entry]) => {
      if (this.#table.has(name)) throw new RangeError(`there is an operation "${name}" already`)
      if (!isOperation(entry))
        throw new TypeError(`the operation "${name}" needs valibot schemas as args and result, and a function as handle`)
      return [name, completed(entry)] as const
    })
    for (const [name, entry] of entries) this.#table.set(name, entry)
    return disposable(() => {
      for (const [name] of entries.splice(0)) this.#table.delete(name)
    })
  }

  onChange(listener: (change: OperationChange) => unknown): Disposable {
    checkFunction('listener', listener)
    this.#listeners.add(listener)
    return disposable(() => void this.#listeners.delete(listener))
  }

  /** Answers another node. Such a call is never forwarded, so it cannot go round in a circle or gain this node's rights. */
  async answer(principal: Principal, request: unknown, signal: AbortSignal, onEvent?: (event: object) => void): Promise<unknown> {
    const { job, kind, onBehalfOf, ...origin } = parseArguments(PeerRequest, request)
    const called = PEER_CALLS.get(kind)
    if (called === undefined) throw operationError(`this node does not know the call "${kind}"`)
    // The sender only claims this principal, so it can take a right away and never give one.
    if (onBehalfOf !== undefined) this.#parts().context.rights.require(onBehalfOf, called.entry.right)
    const isArgument = ([name]: [string, unknown]): boolean => !Object.hasOwn(PeerRequest.entries, name)
    const args = origin.isStrict ? Object.fromEntries(Object.entries(request ?? {}).filter(isArgument)) : request
    // A newer node may send more than this one knows. It sets `isStrict` where that matters.
    return this.#run(
      { ...called, args, caller: { ...origin, principal, signal, onEvent }, isUnchecked: !origin.isStrict },
      (parsed, context) => {
        const work = (own: OperationContext<object>): Promise<unknown> =>
          handleAsOwner(called.entry, splitKey(called.entry, parsed).args, own)
        return job === undefined || called.entry.job === undefined ? work(context) : runnerOf(context).answer(job, work, context)
      },
    )
  }

  /** Takes jobs from now on, and ends those that an earlier process has left. */
  openJobs(): Pick<JobRunner, 'idle'> {
    return new JobRunner(this.#parts(), (name) => this.#table.get(name))
  }

  /** Lets the command `dwcp` call the operations. */
  listen(directory: string): Promise<AsyncDisposable> {
    return openControl(directory, this)
  }

  /** Tells the listeners how a change has ended, also if its caller has left by then. */
  async #audit({ args, caller, entry, name }: Call, carryOut: () => Promise<unknown>): Promise<unknown> {
    const result = carryOut()
    if (this.#listeners.size === 0 || !isChange(entry, args)) return result
    const audited = namedArguments(entry, args)
    const outcome = await result.then(
      (value) => ({ ...(entry.job && { result: value }), ...refusalIn(audited, entry.refusedIn?.(value)) }),
      (error: unknown) => ({ error }),
    )
    await Promise.all([...this.#listeners].map((listener) => listener({ operation: name, args: audited, caller, ...outcome })))
    return result
  }

  #run({ name, entry, args, caller, isUnchecked }: Call, carryOut: Operation['handle']): Promise<unknown> {
    const parts = this.#parts()
    const { onEvent, principal, signal = new AbortController().signal, tenant, trace, user, role } = caller
    const workload = isRecord(args) && typeof args['workload'] === 'string' ? args['workload'] : undefined
    const { logger } = parts.context
    const context: OperationContext<object> = {
      ...parts,
      principal,
      tenant,
      trace,
      user,
      role,
      signal,
      note: async () => undefined,
      isFollowed: onEvent !== undefined,
      emit: (event) => guarded(logger, 'onEvent', onEvent)(event, { isDroppable: true }),
      send: async (event) => void (await onEvent?.(event, { isDroppable: false })),
    }
    const run = async (): Promise<unknown> => {
      signal.throwIfAborted()
      if (principal !== undefined) parts.context.rights.require(principal, entry.right)
      if (role !== undefined) requireRole(role, name, entry)
      if (role !== undefined && tenant !== undefined && entry.tenants !== 'confined')
        throw new DwcpError('ERR_CORE_DENIED', `"${name}" is not for tenants, and the caller belongs to ${tenant}`)
      if (!isUnchecked) checkArguments(name, entry, args, caller)
      return carryOut(parseArguments(entry.args, args), context)
    }
    return CHANNEL.tracePromise(run, { node: parts.node.id, operation: name, workload, principal, tenant, trace })
  }
}

/** @throws `ERR_CORE_UNKNOWN_WORKLOAD` for the name of a spec. It lists the workloads, unless they are another tenant's. */
async function requireOneWorkload(workload: string, { context, role, tenant }: OperationContext): Promise<void> {
  const why = context.rules.whyNotOne(workload)
  if (why !== undefined) await callAsTenant(role && tenant, workload, () => Promise.reject(specNameError(workload, why)))
}

function requireRole(role: Role, name: string, { role: needed }: Operation): void {
  if (needed === undefined || !ROLES.includes(needed))
    throw new DwcpError('ERR_CORE_DENIED', `"${name}" cannot be called from afar: run the command on the node's machine`)
  if (ROLES.indexOf(role) < ROLES.indexOf(needed))
    throw new DwcpError('ERR_CORE_DENIED', `"${name}" needs the role ${needed}, and the caller has the role ${role}`)
}

function isOperation(entry: unknown): entry is Operation {
  return (
    isRecord(entry) &&
    typeof entry['handle'] === 'function' &&
    [entry['args'], entry['result']].every((one) => isRecord(one) && '~run' in one)
  )
}

/** The key of a job is the dispatcher's, and no handler gets it. */
function splitKey({ job }: Operation, given: unknown): { readonly args: unknown; readonly key?: string } {
  if (job === undefined || !isRecord(given)) return { args: given }
  const { key, ...args } = given
  return { args, ...(typeof key === 'string' && { key }) }
}

function isChange({ right, isChange: given = right !== 'view' && right !== 'request' }: Operation, args: unknown): boolean {
  return !isDryRun(args) && (typeof given === 'function' ? given(args) : given)
}

const namedArguments = ({ audited = AUDITED }: Operation, args: unknown): OperationChange['args'] =>
  Object.fromEntries(Object.entries(args ?? {}).filter(([name]) => audited.includes(name)))

function refusalIn(args: OperationChange['args'], refused: readonly string[] | undefined): Partial<OperationChange> {
  return refused === undefined ? {} : { args: { ...args, refused }, error: operationError(`it has refused ${refused.join(', ')}`) }
}
