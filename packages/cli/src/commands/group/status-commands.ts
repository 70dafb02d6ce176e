import { setTimeout as delay } from 'node:timers/promises'
import type { Evidence } from '@dwcp/core/consensus'
import type { Command } from '../../command.js'
import { closeAll } from '../../connection/state-directory.js'
import { readText } from '../../files/text-files.js'
import type { Output } from '../../terminal/output.js'
import { failCheck, printProblems } from '../../terminal/problems.js'
import { formatTable, right } from '../../terminal/table.js'
import { evidenceText, quorumText } from './group-text.js'
import { addMemberFlags, type MemberFlags, type MemberStatus, reachMembers } from './members.js'

/** A group that is electing a leader or switching its protocol has no majority for a moment, which is no reason to fail. */
const ELECTION_MS = 2000
const POLL_MS = 100
const SHOWN_ABOVE = ['majority', 'member', 'group']

export function addStatusCommand(cluster: Command): void {
  addMemberFlags(cluster.command('status'))
    .description(
      'Prints the protocol, the leader and the members of the group, which of them answer, the progress of those that run here, and who has lied. It fails if the group has no majority.',
    )
    .action(showStatus)
}

async function showStatus({ dir, timeout }: MemberFlags, { output }: Command): Promise<void> {
  const untilMs = performance.now() + Math.min(timeout, ELECTION_MS)
  let statuses = await statusesIn(dir)
  while (!statuses.some(hasMajority) && performance.now() < untilMs) {
    await delay(POLL_MS)
    statuses = await statusesIn(dir)
  }
  // Members may disagree for a moment. The one that knows the newest epoch and term is right.
  // One that is cut off may have gone through terms that count for nothing.
  const working = statuses.filter(hasMajority)
  const latest = (working.length > 0 ? working : statuses).reduce((one, other) =>
    (other.epoch - one.epoch || other.term - one.term) > 0 ? other : one,
  )
  const evidence = [...new Map(statuses.flatMap((status) => status.evidence ?? []).map((proof) => [proof.key, proof])).values()]
  print(latest, statuses, evidence, output)
  const { epoch, keys, leader = null, members, operators, primary = null, problem = null, protocol, term, view = null } = latest
  const group = { protocol, epoch, leader, term, primary, view, members, problem, evidence, keys, operators }
  output.record({ ...group, nodes: statuses, hasMajority: working.length > 0, answering: latest.answering })
  if (working.length === 0) failCheck(`the group has no majority: ${quorumText(latest)}`)
}

async function statusesIn(directories: readonly string[]): Promise<readonly MemberStatus[]> {
  const reached = await reachMembers(directories)
  closeAll(reached)
  return reached.map(({ status }) => status)
}

const hasMajority = (status: MemberStatus): boolean => status.hasMajority ?? (status.leader !== undefined && status.contact !== 'cut off')

function print(latest: MemberStatus, statuses: readonly MemberStatus[], evidence: readonly Evidence[], output: Output): void {
  const { epoch, leader, members, protocol, term } = latest
  const { bold, yellow } = output.palette
  const leads = protocol === 'pbft' ? `is the primary, in view ${term}` : `leads, in term ${term}`
  if (leader === undefined) output.line(yellow('nobody leads'))
  else output.line(hasMajority(latest) ? `${bold(leader)} ${leads}` : yellow(`nobody leads a majority; ${leader} did, in term ${term}`))
  const { incoming, learners, outgoing } = members
  const rows = [...new Set([...incoming, ...outgoing, ...learners, ...statuses.map(({ id }) => id)])].sort().map((name) => {
    const status = statuses.find(({ id }) => id === name)
    const isNew = statuses.some(({ newcomers }) => newcomers.includes(name))
    const role = incoming.includes(name) ? 'votes' : outgoing.includes(name) ? 'leaves' : learners.includes(name) ? 'learns' : 'no member'
    const isSilent = role !== 'no member' && latest.answering?.includes(name) === false
    return [
      name,
      isSilent ? 'does not answer' : isNew ? 'catches up' : role,
      status === undefined ? '—' : roleOf(status),
      status === undefined ? '—' : `${status.appliedIndex} of ${status.commitIndex}`,
    ]
  })
  output.lines(formatTable(['node', 'part', 'role', right('applied')], rows), '  ')
  output.line(`protocol ${protocol}, epoch ${epoch}`)
  for (const problem of new Set(statuses.flatMap((status) => status.problem ?? []))) output.line(yellow(problem))
  const problems = statuses.flatMap((status) => status.problems ?? []).filter(({ kind }) => !SHOWN_ABOVE.includes(kind))
  printProblems([...new Map(problems.map((problem) => [problem.message, problem])).values()], output)
  for (const proof of evidence) output.line(yellow(evidenceText(proof)))
}

function roleOf({ contact, protocol, role }: MemberStatus): string {
  if (contact === 'cut off') return contact
  if (protocol !== 'pbft') return role
  return role === 'leader' ? 'primary' : role === 'follower' ? 'backup' : 'changes view'
}

export function addEvidenceCommand(cluster: Command): void {
  cluster
    .command('check-proof')
    .description('Checks a proof that a member has lied, without the group. "dwcp cluster status --json" has the proofs and the keys.')
    .argument('<file>', 'the proof in base64; - reads standard input')
    .json()
    .action(async (file: string, _flags: unknown, { output }: Command) => {
      const { checkEvidence } = await import('@dwcp/core/consensus')
      const evidence = checkEvidence((await readText(file, 'check-proof')).trim())
      output.line(evidenceText(evidence))
      output.tell(`This holds if ${evidence.key} was its key in the cluster "${evidence.cluster}".`, evidence)
    })
}
