import type { FleetMember } from '@dwcp/core'
import { isDwcpError } from '@dwcp/interface'
import type { Command } from '../../command.js'
import { answerWith } from '../../connection/call.js'
import { isApi } from '../../connection/control-socket.js'
import { checkNodeId } from '../../connection/state-directory.js'
import { cliError, usageError } from '../../errors.js'
import { listenForInterruption } from '../../terminal/interruption.js'
import { printNotice } from '../../terminal/output.js'
import { type ConfirmFlags, confirm, confirmLoss } from '../confirm.js'
import { addChangeFlags, type ChangeFlags, changeGroup } from './change-group.js'
import { quorumText } from './group-text.js'
import { addMemberFlags, ask, type MemberFlags, type MemberStatus, type Question, withMember } from './members.js'
import { lossLines, type Survey, snapshotLines, surveyLines } from './survey-text.js'

/** New members must get the whole store first. */
const TIMEOUT_MS = 5 * 60_000
const DRY_RUN = 'this was a dry run: nothing was changed'
const RECOVERED = 'the group was recovered already, and all its members answer: nothing was changed'
const AFTER_RECOVERY = [
  'clients may go back to lost hosts that return and reach no survivor, and what those answer is lost',
  'to prevent that, revoke each of their keys now, which clients with a trust store learn: dwcp trust revoke OLD',
  'to replace each lost host: dwcp cluster replace OLD NEW',
]

export function addRecoveryCommands(cluster: Command): void {
  addMemberFlags(cluster.command('recover'), TIMEOUT_MS)
    .description(
      'Lets a group that has lost its majority for good continue with all members that still run. It first shows what they have and what is lost. Make sure that the other hosts are off: their workloads would run twice. If it is interrupted, run it again.',
    )
    .yes('do not ask whether the other members are down')
    .dryRun()
    .action(recover)
  addChangeFlags(cluster.command('replace'), 'revoke the old key, and under PBFT sign the command,')
    .description(
      'Puts a running node in the place of a member that is dead: adds the new one, removes and buries the old one, and revokes its key. It first shows what is lost. Make sure that the old host is off. If it is interrupted, run it again.',
    )
    .argument('<old>')
    .argument('<new>')
    .option('--force', 'also if the old member has a virtual machine, or the only copy of a durable workload, which is lost')
    .yes('do not ask at a terminal before a workload is lost')
    .dryRun()
    .action(replace)
}

/** Says what a step with `--force` is about to lose. At a terminal it then asks. */
export async function confirmForce(verb: string, names: readonly string[], flags: MemberFlags & ConfirmFlags): Promise<void> {
  await withGroup(flags, async (question) => {
    const survey = await surveyOf(question, 'group.survey', { without: names })
    for (const line of lossLines(survey)) printNotice(`dwcp: without ${names.join(', ')}, ${line}`)
  })
  await askToGiveUp(verb, names, flags)
}

/** Names the snapshots that a step without `--force` gives up. @returns whether there are any */
export async function tellOfSnapshots(names: readonly string[], flags: MemberFlags & ConfirmFlags): Promise<boolean> {
  if (flags.dryRun) return false
  // Best effort: a failure shows in the step itself.
  const survey = await withGroup(flags, (question) =>
    surveyOf(question, 'group.survey', { without: names }).catch((error: unknown) => {
      if (isDwcpError(error, 'ERR_CLI_INTERRUPTED')) throw error
    }),
  )
  const lines = survey ? snapshotLines(survey) : []
  for (const line of lines) printNotice(`dwcp: without ${names.join(', ')}, ${line}`)
  return lines.length > 0
}

export const askToGiveUp = (verb: string, names: readonly string[], flags: ConfirmFlags): Promise<unknown> =>
  confirmLoss(flags, { question: `${verb} ${names.join(', ')}, and lose any state that is only there?`, declined: 'nothing was changed' })

async function recover(flags: MemberFlags & ConfirmFlags, { output }: Command): Promise<void> {
  const plan = await withGroup(flags, (question) => surveyOf(question, 'group.survey', {}))
  if (plan.isRecovered) return output.tell(RECOVERED, { ...plan, ...(flags.dryRun ? { isDryRun: true } : { done: true }) })
  output.tell(surveyLines(plan), plan)
  const { lost } = plan
  if (lost.length > 0) output.line(`given up for good: ${lost.join(', ')}`)
  if (flags.dryRun) return output.tell(DRY_RUN, { isDryRun: true })
  if (!flags.yes) await confirm(`Are the hosts of all other members off (${lost.join(', ') || 'there are none'})?`, 'nothing was changed')
  await withGroup(flags, async (question) => {
    const done = await surveyOf(question, 'group.recover', { lost })
    // With a majority, the group may know more than it did before.
    const said = lossLines(plan)
    output.lines(lossLines(done).filter((line) => !said.includes(line)))
    const names = done.survivors.map(({ id }) => id).join(', ')
    const next = lost.length === 0 ? [] : AFTER_RECOVERY
    output.tell([`the group continues with ${names}`, ...next], { ...done, done: true })
  })
}

/**
 * The new member catches up before it votes, and gets its vote in the same change in which the old one loses its own. The burial follows,
 * since it cannot be taken back. Each step finds out for itself whether it is needed.
 */
async function replace(
  old: string,
  next: string,
  flags: ChangeFlags & ConfirmFlags & { readonly force?: boolean },
  { output }: Command,
): Promise<void> {
  if (checkNodeId(old) === checkNodeId(next))
    throw usageError(`give the new host another name than ${old}; a node that has lost only its data is started as before, and catches up`)
  const forced = flags.force ? { force: true } : {}
  const { change, identity, hasLosses } = await withGroup(flags, async (question, status) => {
    if (status.hasMajority === false) {
      const message = `the group has no majority: ${quorumText(status)}. Start them, or if they are lost for good, use "dwcp cluster recover"`
      throw cliError('ERR_CLI_NO_ANSWER', message)
    }
    const { nodes } = answerWith<{ readonly nodes: readonly FleetMember[] }>(await question('fleet', {}), 'nodes')
    if (flags.dryRun) requireJoined(next, status, nodes)
    const survey = await surveyOf(question, 'group.survey', { without: [old] })
    output.tell(surveyLines(survey), survey)
    await requireBurial(old, next, () => question('group.bury', { node: old, ...forced, dryRun: true }))
    warnOfMachines(old, next, nodes, survey)
    return { change: changeOf(old, next, status), identity: survey.identity, hasLosses: lossLines(survey).length > 0 }
  })
  const authority = await authorityIn(flags.identity ?? (flags.dir.some(isApi) ? undefined : identity))
  if (flags.dryRun) {
    const revoked = authority === undefined ? '' : ', and its key revoked'
    return output.tell([`${next} would be a member; ${old} would be removed and buried${revoked}`, DRY_RUN], { isDryRun: true })
  }
  if (flags.force || hasLosses) await askToGiveUp('Replace', [old], flags)
  // Under PBFT each change begins an epoch, and so must not be repeated for nothing.
  if (Object.keys(change).length > 0) await changeGroup('group.reconfigure', { ...change, ...forced }, flags)
  output.line(`${next} is a member of the group, and ${old} is not`)
  await withGroup(flags, (question) => question('group.bury', { node: old, ...forced }))
  output.line(`${old} is buried`)
  if (authority !== undefined) {
    await (await import('@dwcp/core/security')).revokeMember(authority, old)
    output.line(`the key of ${old} is revoked`)
  } else if (identity !== undefined)
    output.line(
      output.palette.yellow(`unless the key of ${old} was revoked before, run "dwcp trust revoke ${old}" on a host with the authority`),
    )
  output.record({ old, new: next, isRevoked: authority !== undefined, done: true })
}

/** The change itself waits for the new node, and refuses without it. A dry run must not promise more. */
function requireJoined(next: string, { members }: MemberStatus, nodes: readonly FleetMember[]): void {
  if (members.incoming.includes(next) || nodes.some(({ id }) => id === next)) return
  throw usageError(`no node is called ${next}: start the new one first, with --group - and --join`)
}

function warnOfMachines(old: string, next: string, nodes: readonly FleetMember[], { snapshots }: Survey): void {
  const runsMachines = (name: string): boolean | undefined => nodes.find(({ id }) => id === name)?.kinds?.includes('qemu')
  if (!runsMachines(old)) return
  // A node of 3.3.0 does not publish which it has.
  if (!snapshots?.length) printNotice(`dwcp: any snapshots on ${old} are lost with it`)
  if (runsMachines(next) === false)
    printNotice(`dwcp: unlike ${old}, ${next} takes no machines and no replicas of them: start it with --machines`)
}

/** A member that runs can hand everything over, which is better than to be buried. */
async function requireBurial(old: string, next: string, check: () => Promise<unknown>): Promise<void> {
  try {
    await check()
  } catch (error) {
    if (!isDwcpError(error, 'ERR_CLI_NODE_RUNNING')) throw error
    throw usageError(
      `${old} still runs: run "dwcp cluster add ${next}", then "dwcp drain" on ${old}, stop it, and run this command again. If its host has just gone off, its link is not down yet: try again in half a minute`,
    )
  }
}

/** The new member votes unless the old one was only a learner. */
function changeOf(
  old: string,
  next: string,
  { members: { incoming, learners, outgoing } }: MemberStatus,
): Record<string, readonly string[]> {
  const isMember = [...incoming, ...learners, ...outgoing].includes(old)
  const isAdded = incoming.includes(next) || (learners.includes(old) && learners.includes(next))
  return { ...(!isAdded && { [learners.includes(old) ? 'learn' : 'add']: [next] }), ...(isMember && { remove: [old] }) }
}

async function authorityIn(directory: string | undefined): Promise<string | undefined> {
  return directory !== undefined && (await import('@dwcp/core/security')).hasAuthority(directory) ? directory : undefined
}

const surveyOf = async (question: Question, op: string, args: object): Promise<Survey> =>
  answerWith<Survey>(await question(op, args), 'survivors', 'lost', 'workloads')

async function withGroup<T>(flags: MemberFlags, use: (question: Question, status: MemberStatus) => Promise<T>): Promise<T> {
  using signal = listenForInterruption()
  return await withMember(flags, (member) =>
    use((op, args) => ask(member, op, { ...args }, { signal, timeout: flags.timeout }), member.status),
  )
}
