import { generateKeyPairSync } from 'node:crypto'
import { setTimeout as wait } from 'node:timers/promises'
import { IS_WHOLE } from '@dwcp/sim'
import { expect, test } from 'vitest'
import { type Chance, openChance } from '../chance.ts'
import type { Clients } from './clients.ts'
import { bundleMember, GroupFleet } from './fleet.ts'
import { checkUnderFaults, SECONDS } from './torment.ts'

const IDS = ['m0', 'm1', 'm2', 'm3']
const FAULTS = ['kill', 'kill all', 'pause', 'cut off', 'cut a link', 'split'] as const

/** Causes the fault, and ends it. */
async function strike(fleet: GroupFleet, chance: Chance, fault: (typeof FAULTS)[number]): Promise<void> {
  const id = chance.fraction() < 0.5 ? await fleet.leader() : chance.pick(IDS)
  const others = IDS.filter((other) => other !== id)
  const partner = chance.pick(others)
  const lengthMs = chance.fraction() * 1000
  if (fault === 'pause') {
    fleet.member(id).signal('SIGSTOP')
    await wait(lengthMs)
    fleet.member(id).signal('SIGCONT')
  } else if (fault === 'kill' || fault === 'kill all') {
    const killed = fault === 'kill' ? [id] : IDS
    await Promise.all(killed.map((one) => fleet.member(one).kill()))
    await wait(fault === 'kill' ? lengthMs : 0)
    await Promise.all(killed.map((one) => fleet.start(one).ready))
  } else {
    const near = fault === 'split' ? [id, partner] : [id]
    const far = fault === 'cut a link' ? [partner] : IDS.filter((one) => !near.includes(one))
    for (const one of near) for (const other of far) fleet.setLink(one, other, 'down')
    await wait(lengthMs)
    for (const one of near) for (const other of far) fleet.setLink(one, other, 'up')
  }
}

test.runIf(IS_WHOLE)(
  'four processes that are killed, paused and cut off while they switch protocols keep one store',
  {
    timeout: SECONDS * 1000 + 120_000,
  },
  async () => {
    await using bundle = await bundleMember()
    const chance = openChance()
    const pbft = generateKeyPairSync('ed25519', {
      publicKeyEncoding: { type: 'spki', format: 'pem' },
      privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
    })
    const fleet = await GroupFleet.open(bundle.program, IDS, { pbft })
    await fleet.relayLinks()
    const nextFault = chance.deck(FAULTS)
    const reached = new Set<string>()
    const switchProtocol = async (): Promise<string> => {
      const id = chance.pick(IDS)
      const protocol = (await fleet.status(id))?.protocol === 'pbft' ? 'raft' : 'pbft'
      // A fault may interrupt the switch, which then takes place or not.
      const answer = await fleet.member(id).ask({ kind: 'switch', protocol }).catch(String)
      if (answer !== undefined) return `unsure switch to ${protocol} (${typeof answer === 'string' ? answer : 'killed'})`
      reached.add(protocol)
      return `switch to ${protocol}`
    }
    const cause = async (clients: Clients): Promise<string> => {
      // The group must have recovered from the last fault, or the history would be mostly empty.
      await expect.poll(() => clients.answers, { timeout: 60_000 }).toBeGreaterThan(clients.answers + 50)
      const fault = nextFault()
      const isSwitching = chance.fraction() < 0.5
      const delayMs = chance.fraction() * 200
      // A switch needs all members, so faults often spoil it. The first one in each direction is left alone, which keeps a short run short.
      const before = reached.size < 2 && (await switchProtocol())
      const [during] = await Promise.all([
        !before && isSwitching && switchProtocol(),
        wait(delayMs).then(() => strike(fleet, chance, fault)),
      ])
      return [before, fault, during].filter(Boolean).join(' and ')
    }
    await checkUnderFaults(fleet, chance, cause, () => reached.size === 2)
  },
)
