import { withoutUndefined } from '@dwcp/base'
import type { DwcpNode, FleetMember, WorkloadStatus } from '@dwcp/core'
import { evidenceText, quorumText } from '../commands/group/group-text.js'
import type { LogLevel, NodeLog } from '../terminal/node-log.js'
import { workloadTexts } from '../terminal/workload-text.js'

/** Changes of a fleet come in bursts, and listing a large one takes time. */
const COLLECT_MS = 50
/** The fleet drops changes for a reader that is over a thousand behind, so after a longer burst than this all nodes are read. */
const BURST_MAX = 1000

/** Logs what happens to a node's workloads, links and flags, and to the other nodes of its fleet, until `signal` aborts. */
export async function logChanges(node: DwcpNode, log: NodeLog, signal: AbortSignal): Promise<void> {
  try {
    await Promise.all([logOwnChanges(node, log, signal), logMembers(node, log, signal)])
  } catch (error) {
    if (!signal.aborted) throw error
  }
}

async function logOwnChanges(node: DwcpNode, { tell }: NodeLog, signal: AbortSignal): Promise<void> {
  const textOf = workloadTexts()
  const logWorkload = (status: WorkloadStatus): void =>
    tell(`workload ${status.id}`, levelOf(status), textOf(status), { event: 'workload', ...status })
  const changes = node.changes({ signal })
  for (const status of node.workloads()) if (status.durable || status.state === 'running') logWorkload(status)
  const known = new Set<string>()
  for await (const change of changes) {
    if (change.kind === 'workload') {
      const [status] = node.workloads(change.workload)
      if (status !== undefined) logWorkload(status)
    } else if (change.kind === 'link') {
      const [link] = node.links(change.peer)
      // A client with a single request is a link too, but is not worth a line.
      if (link === undefined || (link.samples === 0 && !known.has(link.peer))) continue
      known.add(link.peer)
      const text = `link to ${link.peer}: ${link.up ? link.mode : 'down'}`
      tell(`link ${link.peer}`, link.up ? 'info' : 'warn', text, { event: 'link', ...link })
    } else {
      const { error, fleet } = change.status
      const text = `flags: ${error ?? (fleet === undefined ? 'read anew' : `the fleet has set ${JSON.stringify(fleet)}`)}`
      tell('flags', error === undefined ? 'info' : 'warn', text, { event: 'flags', ...change.status })
    }
  }
}

function levelOf({ cause, state, status }: WorkloadStatus): LogLevel {
  // The owner logs the trouble of a workload that is elsewhere.
  if (state === 'moved') return 'info'
  if (status === 'failed') return 'error'
  return status === 'blocked' || status === 'degraded' || cause === 'lost' ? 'warn' : 'info'
}

async function logMembers({ fleet }: DwcpNode, { tell }: NodeLog, signal: AbortSignal): Promise<void> {
  const states = new Map<string, FleetMember['state']>()
  const ranOn = (gone: string): readonly string[] =>
    (fleet.workloadsOfGone?.() ?? []).flatMap(({ id, node }) => (node === gone ? [id] : [])).toSorted()
  const look = (members: readonly FleetMember[]): void => {
    for (const { id, isSelf, state } of members) {
      const before = states.get(id)
      states.set(id, state)
      if (isSelf || state === before) continue
      const workloads = state === 'gone' ? ranOn(id) : undefined
      const text = `node ${id} ${changeText(before, state)}${workloads?.length ? `; it ran ${workloads.join(', ')}` : ''}`
      tell(`node ${id}`, state === 'alive' ? 'info' : 'warn', text, { event: 'member', id, state, ...withoutUndefined({ workloads }) })
    }
  }
  const changes = fleet.changes({ signal })
  look(fleet.nodes())
  const changed: string[] = []
  let count = 0
  let timer: NodeJS.Timeout | undefined
  try {
    for await (const { kind, node } of changes) {
      if (kind === 'nodes') changed.push(node)
      count++
      timer ??= setTimeout(() => {
        const nodes = [...new Set(changed.splice(0))].sort()
        look(count > BURST_MAX ? fleet.nodes() : nodes.flatMap((id) => fleet.nodes(id)))
        timer = undefined
        count = 0
      }, COLLECT_MS)
    }
  } finally {
    clearTimeout(timer)
  }
}

function changeText(before: FleetMember['state'] | undefined, state: FleetMember['state']): string {
  if (state === 'alive') return before === undefined ? 'is in the fleet' : 'answers again'
  return state === 'suspect' ? 'does not answer' : 'is gone'
}

/** Logs each change of the group's leader, and of the contact to it, until `signal` aborts. */
export function watchGroup(node: DwcpNode, signal: AbortSignal, log: NodeLog): void {
  const tell = (level: LogLevel, text: string, record: object): void => log.tell('group', level, text, record)
  let contact = 'in touch'
  const followLeader = async (): Promise<void> => {
    const { ignoredMembers, members: present } = node.group.status()
    if (ignoredMembers !== undefined) {
      const text = `its group exists and keeps its members, ${present.incoming.join(', ')}: --group ${ignoredMembers.join(',')} has no effect. "dwcp cluster add" and "remove" change them, --cluster begins anew`
      tell('warn', text, { event: 'members', members: present.incoming, ignored: ignoredMembers })
    }
    let wasLed = false
    const accused = new Set<string>()
    for await (const status of node.group.changes()) {
      const { evidence = [], leader, members, problem, protocol } = status
      for (const proof of evidence.filter(({ key }) => !accused.has(key))) {
        accused.add(proof.key)
        tell('error', evidenceText(proof), { event: 'evidence', ...proof })
      }
      if (problem !== undefined) {
        tell('warn', problem, { event: 'problem', problem })
        continue
      }
      const advice = members.incoming.length === 0 ? `. If it is new, a member has to add this node: dwcp cluster add ${node.id}` : ''
      const why = quorumText(status) + advice
      wasLed ||= leader !== undefined
      const leads = protocol === 'pbft' ? 'is the primary of the group' : 'leads the group'
      const text = leader === undefined ? `nobody leads the group ${wasLed ? 'any more' : 'yet'}: ${why}` : `${leader} ${leads}`
      tell(leader === undefined ? 'warn' : 'info', text, { event: 'leader', leader: leader ?? null, protocol })
    }
    const { problem } = node.group.status()
    if (problem !== undefined && !signal.aborted) tell('error', problem, { event: 'problem', problem })
  }
  const followContact = async (): Promise<void> => {
    for await (const now of node.ownership.contact({ signal })) {
      const text = now === 'in touch' ? 'the group answers again' : 'cut off from the group'
      if (now !== contact) tell(now === 'in touch' ? 'info' : 'warn', text, { event: 'contact', contact: now })
      contact = now
    }
  }
  const unlessOver = (error: unknown): void => {
    if (!signal.aborted) throw error
  }
  // This loop ends when the node closes.
  void followLeader()
  void followContact().catch(unlessOver)
}
