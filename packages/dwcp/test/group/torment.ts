import { setTimeout as wait } from 'node:timers/promises'
import { checkLinearizable, keyValueModel } from '@dwcp/sim'
import { expect } from 'vitest'
import { type Chance, openChance } from '../chance.ts'
import { Clients } from './clients.ts'
import { GroupFleet, type TwoHosts } from './fleet.ts'

export const SECONDS: number = Number(process.env['DWCP_GROUP_SECONDS'] ?? 4)

export interface FaultyHosts extends TwoHosts {
  /** Cuts the link between the hosts for this long. */
  cut(forMs: number): Promise<void>
}

/** Causes one fault and ends it. Returns its name. */
async function strike(fleet: GroupFleet, chance: Chance, hosts: FaultyHosts | undefined): Promise<string> {
  const id = chance.pick(fleet.ids)
  if (hosts && chance.fraction() < 0.2) {
    await hosts.cut(chance.fraction() * 4000)
    return 'cut the link'
  }
  const name = chance.pick(['kill', 'kill', 'pause', 'pause', 'fill', 'kill all', 'lose a disk', 'next epoch'] as const)
  const lengthMs = chance.fraction() * 800
  if (name === 'pause') {
    fleet.member(id).signal('SIGSTOP')
    await wait(lengthMs)
    fleet.member(id).signal('SIGCONT')
    return name
  }
  if (name === 'fill') {
    // The member leaves the group when it has to write. It has to be restarted when there is space again.
    fleet.disks?.fill(id)
    await wait(lengthMs)
    fleet.disks?.free(id)
  }
  if (name === 'next epoch') {
    // The leader may lose its office meanwhile. The new epoch may then begin or not.
    await fleet
      .member(await fleet.leader())
      .ask({ kind: 'succeed', members: fleet.ids })
      .catch(() => undefined)
    return name
  }
  if (name === 'lose a disk') {
    const statuses = await Promise.all(fleet.ids.map((one) => fleet.status(one)))
    // A majority of lost disks is the end of a group.
    if (!statuses.every((status) => status?.leader !== undefined && status.newcomers.length === 0)) return 'none'
    await fleet.lose(id)
    await fleet.start(id).ready
    return name
  }
  const struck = name === 'kill all' ? fleet.ids : [id]
  await Promise.all(struck.map((one) => fleet.member(one).kill()))
  await wait(name === 'kill' ? lengthMs : 0)
  const started = struck.map((one) => fleet.start(one))
  // Else most faults would hit members that are still starting; some are to.
  if (chance.fraction() < 0.7) await Promise.all(started.map(({ ready }) => ready))
  return name
}

/**
 * Lets members in processes of their own keep a store for a while, whatever happens to them, and looks whether they did. `program`: see
 * {@link bundleMember}.
 */
export async function torment(program: string, ids: readonly string[], hosts?: FaultyHosts): Promise<void> {
  const chance = openChance()
  const fleet = await GroupFleet.open(program, ids, { hosts })
  await checkUnderFaults(fleet, chance, () => strike(fleet, chance, hosts))
}

/**
 * Starts the members, causes faults under load, and checks the clients' history and the members' stores.
 *
 * @param cause - Causes one fault, ends it, and returns its name.
 * @param isEnough - The faults go on past their time until this holds.
 */
export async function checkUnderFaults(
  fleet: GroupFleet,
  chance: Chance,
  cause: (clients: Clients) => Promise<string>,
  isEnough = (): boolean => true,
): Promise<void> {
  const { ids } = fleet
  await Promise.all(ids.map((id) => fleet.start(id).ready))
  const clients = new Clients(fleet, chance)
  const running = clients.run(6)
  const struck: string[] = []
  for (const endMs = performance.now() + SECONDS * 1000; performance.now() < endMs || !isEnough();) {
    await wait(chance.fraction() * 1000)
    struck.push(await cause(clients))
  }
  clients.stop()
  await running
  await Promise.all(ids.map((id) => fleet.member(id).ready))
  // What was acknowledged is there, on every member.
  for (const id of ids)
    for (const key of clients.keys) expect(await clients.ask(`last of ${id}`, id, { kind: 'get', key }, 30_000)).toBe(true)
  console.log(`${ids.length} processes: ${clients.answers} answers, ${struck.join(', ')} (DWCP_SEED=${chance.seed})`)
  const report = checkLinearizable(clients.history.operations(), keyValueModel)
  expect(report.isLinearizable ? '' : report.explanation).toBe('')
  const [one, ...others] = await Promise.all(ids.map((id) => fleet.member(id).ask({ kind: 'everything' })))
  for (const other of others) expect(other).toEqual(one)
}
