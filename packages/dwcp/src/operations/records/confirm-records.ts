// Gossip may be late, so whoever must be sure of a record has it from the node that it is about, or from the group's log.
import { unlessLate, withoutUndefined } from '@dwcp/base'
import { isDwcpError, type NodeId, type WorkloadId } from '@dwcp/interface'
import * as v from 'valibot'
import type { FleetMember, WorkloadInfo } from '../../fleet/fleet-types.js'
import { Name } from '../../links/message-parser.js'
import { catchUp } from '../entry/majority.js'
import type { OperationContext } from '../entry/operation.js'
import type { Records } from './record-changes.js'

/** What a node says of itself, and of those among some workloads that it has. */
export interface OwnRecords {
  readonly node: FleetMember | undefined
  readonly workloads: readonly WorkloadInfo[]
}

/** The records of some names. For a name that is unsure they have what this node has heard, if anything. */
export interface ConfirmedRecords extends Records {
  readonly unsureNodes: readonly NodeId[]
  readonly unsureWorkloads: readonly WorkloadId[]
}

/** A node is `unfit` if it has 3.4.0 or is untrusted. Then only what it publishes counts. */
type Ask = (node: NodeId) => Promise<OwnRecords | 'silent' | 'unfit'>

interface Finding<T> {
  readonly record: T | undefined
  readonly isSure: boolean
}

/** How long to wait for a node that is not known to be alive, but may have come back. */
const SUSPECT_MS = 500

const Answer = v.object({
  node: v.looseObject({ id: Name, isDraining: v.boolean(), labels: v.record(v.string(), v.string()) }),
  workloads: v.array(v.looseObject({ id: Name, node: Name, status: Name, isOff: v.boolean() })),
})
const isAnswer = (answer: unknown): answer is OwnRecords => v.is(Answer, answer)

export function ownRecordsIn({ nodes, workloads }: Records, self: NodeId, names: readonly WorkloadId[]): OwnRecords {
  const wanted = new Set(names)
  return { node: nodes.find(({ id }) => id === self), workloads: workloads.filter(({ id, node }) => node === self && wanted.has(id)) }
}

/** @param look - Gives the records as this node sees them now. */
export async function confirmRecords(
  context: OperationContext,
  look: () => Promise<Records>,
  asked: { readonly nodes: readonly NodeId[]; readonly workloads: readonly WorkloadId[] },
): Promise<ConfirmedRecords> {
  const names = [...new Set(asked.workloads)].filter((name) => v.is(Name, name))
  const ids = [...new Set(asked.nodes)]
  const confirmation = new Confirmation(context, look, names, await look())
  const [nodes, workloads] = await Promise.all([
    Promise.all(ids.map((id) => confirmation.ofNode(id))),
    Promise.all(names.map((name) => confirmation.ofWorkload(name))),
  ])
  return {
    nodes: nodes.flatMap(({ record }) => record ?? []),
    workloads: workloads.flatMap(({ record }) => record ?? []),
    problems: [],
    unsureNodes: ids.filter((_, at) => !nodes[at]?.isSure),
    unsureWorkloads: names.filter((_, at) => !workloads[at]?.isSure),
  }
}

/** The questions for one call. Each node is asked for all names at once, and a second time only if the first guess was wrong. */
class Confirmation {
  readonly #context: OperationContext
  readonly #look: () => Promise<Records>
  readonly #names: readonly WorkloadId[]
  readonly #heard: Records
  readonly #ask: Ask = this.#asking()
  readonly #askAgain: Ask = this.#asking()
  #caughtUp: Promise<Records | undefined> | undefined

  constructor(context: OperationContext, look: () => Promise<Records>, names: readonly WorkloadId[], heard: Records) {
    this.#context = context
    this.#look = look
    this.#names = names
    this.#heard = heard
  }

  async ofNode(id: NodeId): Promise<Finding<FleetMember>> {
    const heard = this.#heard.nodes.find((one) => one.id === id)
    if (heard === undefined || heard.isSelf) return { record: heard, isSure: true }
    const answer = await this.#ask(id)
    if (answer === 'unfit') return { record: heard, isSure: true }
    if (answer === 'silent') return { record: heard, isSure: heard.state !== 'alive' && (await this.#catchUp()) !== undefined }
    const { address, domain, mode, reputation } = heard
    const ofThisNode = { id, isSelf: false, reputation, ...withoutUndefined({ address, domain, mode }) }
    return { record: answer.node && { ...answer.node, ...ofThisNode }, isSure: true }
  }

  async ofWorkload(name: WorkloadId): Promise<Finding<WorkloadInfo>> {
    const named = ({ workloads }: Pick<Records, 'workloads'>): WorkloadInfo | undefined => workloads.find(({ id }) => id === name)
    const likely = this.#owner(name) ?? named(this.#heard)?.node
    const first = likely === undefined ? undefined : await this.#ask(likely)
    if (typeof first === 'object' && named(first)) return { record: named(first), isSure: true }

    const records = await this.#catchUp()
    const heard = named(records ?? this.#heard)
    if (records === undefined) return { record: heard, isSure: false }
    const holder = this.#owner(name) ?? (await this.#search(name))
    if (holder === undefined) {
      if (heard !== undefined && (heard.status === 'lost' || !this.#isAlive(heard.node))) return { record: heard, isSure: true }
      // A machine that is just going on or off is in no list for a moment.
      return { record: undefined, isSure: !this.#context.fleet.disks.newest().some(({ id }) => id === name) }
    }
    if (!this.#isAlive(holder)) return { record: heard, isSure: heard !== undefined }
    const second = first === 'silent' && holder === likely ? first : await this.#askAgain(holder)
    if (typeof second === 'object' && named(second)) return { record: named(second), isSure: true }
    return { record: heard, isSure: second === 'unfit' && heard !== undefined }
  }

  #owner(name: WorkloadId): NodeId | undefined {
    const grant = this.#context.context.group?.ownership.known(name)
    return grant?.ended === undefined ? grant?.owner : undefined
  }

  #isAlive(node: NodeId): boolean {
    return node === this.#context.node.id || this.#context.fleet.view.isAlive(node)
  }

  async #search(name: WorkloadId): Promise<NodeId | undefined> {
    const { fleet, node, runtime } = this.#context
    if (runtime.table.has(name)) return node.id
    const heardOff = (): { readonly node: NodeId } | undefined => fleet.disks.newest().find(({ id }) => id === name)
    return ((await fleet.names.find(name)) ?? (await fleet.disks.findOff(name).catch(heardOff)))?.node
  }

  /** The records after this node has applied all that its group has agreed on. Undefined if it finds no majority. */
  #catchUp(): Promise<Records | undefined> {
    return (this.#caughtUp ??= catchUp(this.#context, this.#names[0]).then((isDone) => (isDone ? this.#look() : undefined)))
  }

  #asking(): Ask {
    const answers = new Map<NodeId, ReturnType<Ask>>()
    return (node) => {
      const answer = answers.get(node) ?? this.#call(node)
      answers.set(node, answer)
      return answer
    }
  }

  async #call(to: NodeId): ReturnType<Ask> {
    const { context, fleet, node, signal } = this.#context
    if (to === node.id) return ownRecordsIn(await this.#look(), to, this.#names)
    if (context.domains.isUntrusted(to)) return 'unfit'
    const answer = fleet.calls.call(to, { kind: 'records', workloads: this.#names }, signal).then(
      (told) => (isAnswer(told) ? { ...told, workloads: told.workloads.filter((one) => one.node === to) } : 'unfit'),
      (error: unknown) => (isDwcpError(error, 'ERR_CORE_OPERATION') || isDwcpError(error, 'ERR_CORE_DENIED') ? 'unfit' : 'silent'),
    )
    return (await (this.#isAlive(to) ? answer : unlessLate(context.clock, SUSPECT_MS, answer))) ?? 'silent'
  }
}
