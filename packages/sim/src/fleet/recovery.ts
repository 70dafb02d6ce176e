// The recovery guide, as an operator follows it.
import { HOME } from '../system/file-table.js'
import type { Fleet } from './fleet.js'
import type { NodeHost } from './node-host.js'
import { order, orderAfterDryRun } from './operator.js'
import type { Run, Scene } from './run-state.js'
import type { Workload } from './workload.js'

const GOSSIP_MS = 1000
/** What the operator keeps outside the fleet. */
const KEPT_ELSEWHERE = new RegExp(`^${HOME}/(backups|passphrase)`)

/** The option that a backup of this fleet is taken and restored with. */
export const passphraseOf = ({ options }: Fleet): string => (options.identities ? ' --passphrase-file passphrase' : '')

/** Switches hosts off for good. If the first one is among them, another gets the backups, and from those the authority. */
export async function loseHosts(scene: Scene, lost: readonly NodeHost[]): Promise<void> {
  const { fleet } = scene
  const { first } = fleet
  for (const node of lost) fleet.giveUp(node)
  if (fleet.first === first) return
  first.host.disk.snapshot(KEPT_ELSEWHERE)(fleet.first.host.disk)
  if (!fleet.options.identities) return
  if ((await fleet.first.dwcp('trust invite --node-id spare --identity identity')).code === 0)
    throw fleet.simulation.fail('a command says only what it knows', `${fleet.first.name} lacks the authority, and prints a token`)
  await order(scene, fleet.first, 'backup restore --from backups --identity identity --passphrase-file passphrase')
}

/** Replaces hosts that are off for good. What is lost with them is restored when the run settles. */
export async function replaceHosts(scene: Scene, lost: readonly NodeHost[]): Promise<void> {
  const { fleet, run, step } = scene
  let typedOn = fleet.first
  for (const old of lost) {
    const spare = await fleet.addSpare()
    const line = `cluster replace ${old.name} ${spare.name}${fleet.options.identities ? ' --identity identity' : ''}`
    await orderAfterDryRun(scene, step.isClumsy ? fleet.anyMember() : typedOn, line, ' --force')
    spare.isMember = true
    // Without an authority to stay beside, the operator goes on at the host that was just set up.
    if (fleet.options.identities) old.isShutOut = true
    else typedOn = spare
    await fleet.until('the new member votes, and the old one does not', 5000, () => whyNotReplaced(fleet, old, spare))
  }
  for (const workload of run.workloads.values())
    run.chores.push({ what: `bringing ${workload.id} back`, attempt: () => bringBack(run, workload) })
}

/** Erases a host, unless that has the only copy of a workload without a backup. What is lost with it is restored when the run settles. */
export const wipeHost = (scene: Scene): Promise<void> => wipe(scene, [scene.on])

/** Erases both hosts of the step at once. If they were the majority, the operator recovers the group. */
export const wipeTwoHosts = (scene: Scene): Promise<void> => wipe(scene, [scene.on, scene.to])

async function wipe(scene: Scene, hosts: readonly NodeHost[]): Promise<void> {
  const { fleet, run } = scene
  const { backup } = run
  const lost = [...run.workloads.values()].filter((one) => one.agreedKeepers().every((node) => hosts.includes(node)))
  const survivor = fleet.members.find((member) => !hosts.includes(member))
  if (!lost.every((one) => one.agreedKeepers().length > 0 && backup?.counts.has(one.id))) return
  for (const { id, ledger } of lost) ledger.allowLoss(backup?.counts.get(id) ?? 0)
  await Promise.all(hosts.map((host) => host.wipe()))
  if (survivor && 2 * hosts.length >= fleet.members.length) {
    await fleet.simulation.sleep(10_000)
    fleet.isRecovering = true
    await orderAfterDryRun(scene, survivor, 'cluster recover')
    // The members report such a loss once its owner has looked for its copy, which is awaited below.
    for (const { id } of lost) run.lost.delete(id)
    await fleet.until('all members vote again', 60_000, () => {
      const voters = survivor.peek(({ group }) => group.status().members.incoming) ?? []
      return voters.length < fleet.members.length && `the voters are ${voters.join(', ')}`
    })
    fleet.isRecovering = false
  }
  for (const workload of lost) {
    const { id } = workload
    const owner = (): NodeHost | undefined =>
      fleet
        .views()
        .get(id)
        ?.find(({ on, owner: name, status }) => status === 'lost' && name === on.name)?.on
    await fleet.until(`${id} is called lost`, 60_000, () => owner() === undefined && JSON.stringify(workload.views()))
    await fleet.simulation.sleep(GOSSIP_MS)
    const on = owner() ?? fleet.first
    const { text } = await fleet.first.dwcp(`explain ${id}`)
    const backupTime = /--at ([\w:.-]+)/.exec(text)?.[1]
    if (backupTime === undefined)
      throw fleet.simulation.fail('advice can be followed', `${id} is lost, and no backup is named: ${text.trim()}`)
    run.lost.set(id, { backupTime, owner: on, isInPlace: text.includes('--in-place') })
    run.chores.push({ what: `bringing ${id} back`, attempt: () => bringBack(run, workload) })
  }
}

/** Erases all hosts, and restores the last backup into a new cluster. The power fails during the first attempt. It needs plaintext. */
export async function loseSite(scene: Scene): Promise<void> {
  const { fleet, run } = scene
  const { first, promises, random, simulation } = fleet
  const { backup } = run
  const workloads = [...run.workloads.values()]
  const line = 'backup restore --from backups --yes'
  if (backup === undefined || fleet.options.identities || !workloads.every(({ id }) => backup.counts.has(id))) return
  for (const workload of workloads) workload.ledger.allowLoss(backup.counts.get(workload.id) ?? 0)
  for (const workload of workloads) workload.isServing = false
  run.keys.length = backup.keys
  for (const node of fleet.nodes) node.flags += ` --cluster site-${Math.round(simulation.nowMs)}`
  await Promise.all(fleet.nodes.map((node) => node.erase()).map((switchOn) => switchOn()))
  promises.forgetRecords()
  await simulation.sleep(5000)
  const attempt = first.dwcp(line)
  await promises.next('order', 5000)
  await simulation.sleep(300 ** random.unit())
  await first.cutPower()()
  if ((await attempt).code !== 0) await order({ ...scene, step: { ...scene.step, isClumsy: false } }, first, line)
  const sinceMs = simulation.nowMs
  // A workload that the power cut has restarted takes its state for an old copy, if a client of the lost site calls it.
  const revive = async (workload: Workload): Promise<boolean> => {
    if (Object.values(workload.views()).some((view) => view?.status === 'failed')) await first.dwcp(`revive ${workload.id}`)
    const waiting = run.callers.filter((caller) => caller.workload === workload && caller.answeredSinceMs <= sinceMs)
    for (const caller of waiting) caller.hurry()
    return waiting.length === 0
  }
  for (const workload of workloads) {
    workload.isServing = true
    run.chores.push({ what: `the first answers of ${workload.id}`, attempt: () => revive(workload) })
  }
}

function whyNotReplaced({ first }: Fleet, old: NodeHost, spare: NodeHost): string | undefined {
  const voters = first.peek(({ group }) => group.status().members.incoming) ?? []
  return voters.includes(spare.name) && !voters.includes(old.name) ? undefined : `the voters are ${voters.join(', ')}`
}

async function bringBack({ fleet, lost }: Run, workload: Workload): Promise<boolean> {
  const { id, options } = workload
  const loss = lost.get(id)
  if (workload.owners().length > 0) return (lost.delete(id), true)
  // An old copy that is left fails, and its status asks for this order.
  if (Object.values(workload.views()).some((view) => view?.status === 'failed')) await fleet.first.dwcp(`revive ${id}`)
  else if (loss !== undefined) {
    loss.isDecided = true
    const line = `backup restore --from backups${passphraseOf(fleet)} --workload ${id}${loss.backupTime ? ` --at ${loss.backupTime}` : ''} --yes`
    await fleet.first.dwcp(options.isDeclared || loss.isInPlace ? `${line} --in-place` : line)
  }
  return false
}
