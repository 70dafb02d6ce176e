// The ways of docs/operating/recover-a-cluster.md that the test of the manual does not go.
import { expect } from 'vitest'
import { Application, type Caller } from '../../src/fleet/application.ts'
import type { Fleet } from '../../src/fleet/fleet.ts'
import type { NodeHost } from '../../src/fleet/node-host.ts'
import { Workload } from '../../src/fleet/workload.ts'
import { inGroup, says } from './in-group.ts'

const IDENTITY = '--identity identity'
const WITH_TLS = { identities: true }

/** Starts a workload, and an application that keeps calling it. The run fails if an answer is lost or doubled. */
async function served(fleet: Fleet, on: NodeHost, replicas = 1): Promise<Caller> {
  const till = new Workload(fleet, 'till', { kind: 'program', replicas, pauseMs: 300 })
  till.isServing = await till.start(on)
  const caller = new Application(fleet, fleet.applications[0] ?? expect.unreachable()).call(till)
  await answers(fleet, caller)
  return caller
}

function answers(fleet: Fleet, caller: Caller): Promise<void> {
  const { nowMs } = fleet.simulation
  return fleet.until('the application gets an answer', 60_000, () => caller.answeredSinceMs <= nowMs && caller.lastError)
}

inGroup(
  'a second holder of the authority replaces the first host',
  async (fleet, a, b) => {
    const caller = await served(fleet, a)
    await fleet.must(b, `trust add - ${IDENTITY}`, (await fleet.must(a, `trust share n1 ${IDENTITY}`)).stdout)
    fleet.giveUp(a)
    await fleet.simulation.sleep(25_000)
    const spare = await fleet.addSpare()
    await says(b, 'cluster replace n0 n3', 0, 'the key of n0 is revoked')
    b.put('passphrase', 'the words of a simulated operator')
    expect(await says(b, 'backup run --to backups --passphrase-file passphrase', 0)).not.toContain('left out')
    await says(b, 'migrate till --to n3 --exceed-downtime', 0)
    await answers(fleet, caller)
    await says(spare, 'fleet --check', 0, /till +n3/)
  },
  WITH_TLS,
)

inGroup(
  'survivors without the authority are restored under a new one',
  async (fleet, a, b, c) => {
    const former = await served(fleet, a)
    await says(a, 'kv put colour red', 0)
    fleet.giveUp(a)
    await answers(fleet, former)
    former.workload.isServing = false
    await fleet.simulation.sleep(25_000)
    await says(b, `trust invite --node-id n3 ${IDENTITY}`, 1)
    await says(b, 'backup run --to backups', 0, "left out: the authority's key")
    const copyBackups = b.host.disk.snapshot(/^\/var\/lib\/dwcp\/backups/)
    for (const node of [b, c]) fleet.giveUp(node)

    const host = fleet.newHost()
    host.isMember = true
    copyBackups(host.host.disk)
    await says(host, `trust init --cluster lab --group --node-id n3 ${IDENTITY}`, 0)
    host.flags = `${IDENTITY} --mode datacenter`
    host.start()
    await fleet.simulation.sleep(8000)
    await says(host, 'backup restore --from backups --yes', 0, '1 durable workload')
    await says(host, 'kv get colour', 0, 'red')

    const client = fleet.applications[1] ?? expect.unreachable()
    client.host.disk.erase(/\/identity/)
    const { stdout: token } = await fleet.must(host, `trust invite --node-id ${client.name} --role request ${IDENTITY}`)
    await says(client, `trust join ${token.trim()} ${host.address} --node-id ${client.name} ${IDENTITY}`, 0)
    former.workload.isServing = true
    await answers(fleet, new Application(fleet, client).call(former.workload))
  },
  WITH_TLS,
)

inGroup(
  'a client stays away from lost hosts whose keys are revoked, although only they run its workload',
  async (fleet, a, b, c) => {
    const caller = await served(fleet, b, 2)
    for (const node of [b, c]) fleet.giveUp(node)
    await fleet.simulation.sleep(25_000)
    await says(a, 'cluster recover --yes', 0)
    for (const { name } of [b, c]) await says(a, `trust revoke ${name} ${IDENTITY}`, 0)
    await answers(fleet, caller)
    await fleet.simulation.sleep(10_000)

    // No survivor tells them that they were given up, so they go on as a second cluster.
    const switchOn = a.cutPower()
    await fleet.simulation.sleep(1000)
    const answered = caller.answers
    for (const lost of fleet.givenUp) await lost.switchOn()
    await fleet.simulation.sleep(90_000)
    await says(b, 'fleet', 0, /till +n[12] /)
    expect(caller.answers).toBe(answered)
    await switchOn()
    await answers(fleet, caller)
  },
  WITH_TLS,
)

inGroup(
  'a member that takes the authority from a backup writes its keys to no other file',
  async (fleet, a, b) => {
    for (const host of [a, b]) host.put('passphrase', 'the words of a simulated operator')
    await says(a, 'backup run --to backups --passphrase-file passphrase', 0)
    a.host.disk.snapshot(/^\/var\/lib\/dwcp\/backups/)(b.host.disk)
    const { disk } = b.host
    const seen = new Set<string>()
    // A kill may come at any sync, and leaves what is there then.
    disk.beforeSync = () => {
      for (const [path] of disk.walk('/'))
        if (/\/authority[^/]*$/.test(path) && !path.includes('/backups/')) seen.add(path.replace(/.*\/identity\//, ''))
    }
    await says(b, `backup restore --from backups ${IDENTITY} --passphrase-file passphrase`, 0, 'holds the authority')
    expect([...seen].sort()).toEqual(['authority'])
    fleet.giveUp(a)
    await fleet.addSpare()
  },
  WITH_TLS,
)

inGroup(
  'a workload of another driver on a wiped host is lost, and is restored as advised',
  async (fleet, a, b, c) => {
    expect(await new Workload(fleet, 'guest', { kind: 'machine', replicas: 0 }).start(c)).toBe(true)
    await says(a, 'backup run --to far', 0)
    await c.wipe()
    await fleet.simulation.sleep(20_000)
    await says(a, 'backup run --to far --keep 1', 0, 'the workload guest, which is lost')
    const [, advice = ''] = /dwcp (backup restore [^)]*)/.exec(await says(b, 'fleet --check', 1, 'guest is lost')) ?? []
    await says(a, `${advice.replaceAll("'", '')} --yes`, 0)
    await fleet.simulation.sleep(8000)
    await says(b, 'fleet --check', 0, /guest .*running/)
  },
  { hasMachines: true },
)
