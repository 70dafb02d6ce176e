// Hosts that come back from a backup, or after they were given up.
import { expect, test } from 'vitest'
import { Fleet } from '../../src/fleet/fleet.ts'
import type { NodeHost } from '../../src/fleet/node-host.ts'
import { Story } from '../../src/fleet/story.ts'
import { Simulation } from '../../src/system/simulation.ts'
import { RUN_MS, today } from './products.ts'

const LONG = { timeout: RUN_MS }

/** Plays on a group that n0 has begun alone, and that n1 and n2 have joined. */
async function inGrownGroup(play: (fleet: Fleet, a: NodeHost, b: NodeHost, c: NodeHost) => Promise<void>): Promise<void> {
  const simulation = new Simulation(1)
  const story = new Story(simulation, undefined)
  const fleet = new Fleet(simulation, story, { fleet: { nodes: 3, identities: true }, steps: [] }, { today: await today() })
  const failure = await simulation.run(async () => {
    await fleet.form()
    await simulation.sleep(10_000)
    await fleet.must(fleet.first, 'kv put colour red')
    await play(fleet, fleet.first, fleet.named('n1'), fleet.named('n2'))
  })
  for (const host of fleet.network.hosts) for (const process of host.processes.values()) process.end('SIGKILL')
  if (failure) throw new Error([failure.message, ...story.lines.slice(-30)].join('\n'), { cause: failure.cause })
}

const logged = ({ story }: Fleet, text: string): readonly string[] => story.lines.filter((line) => line.includes(text))

async function startEmpty({ simulation }: Fleet, node: NodeHost, flags: string): Promise<void> {
  node.flags = `--identity identity --mode datacenter ${flags}`
  await node.wipe()
  await simulation.sleep(15_000)
}

test('a first host with its identity from a backup begins a group only under a new name', LONG, () =>
  inGrownGroup(async (fleet, a, b, c) => {
    a.put('passphrase', 'the words of a simulated operator')
    await fleet.must(a, 'backup run --to backups --passphrase-file passphrase')
    a.flags = undefined
    await a.wipe()
    a.host.disk.erase(/\/identity/)
    await fleet.must(a, 'backup restore --from backups --identity identity --passphrase-file passphrase --rights restore --yes')
    await startEmpty(fleet, a, '--group n0')
    expect((await fleet.must(a, 'kv get colour')).stdout).toBe('red\n')

    for (const node of [b, c]) fleet.giveUp(node)
    await startEmpty(fleet, a, '--group n0 --cluster next')
    await fleet.must(a, 'backup restore --from backups --passphrase-file passphrase --yes')
    expect((await fleet.must(a, 'kv get colour')).stdout).toBe('red\n')
  }),
)

test('a first host that has begun a second group is told the remedy, and no other member is told to stop', LONG, () =>
  inGrownGroup(async (fleet, a, _b, c) => {
    // Without n2, n1 has no leader, and sees only what n0 publishes.
    const startThird = c.stop('SIGKILL')
    a.host.disk.erase(/\/identity\/group$/)
    await startEmpty(fleet, a, '--group n0')
    expect(logged(fleet, 'n0 leads a group of its own')).not.toEqual([])
    await startThird()
    await fleet.simulation.sleep(15_000)
    expect(logged(fleet, 'this node was removed')).toEqual([])
    expect((await a.dwcp('fleet --check')).text).toMatch(/different groups\. To join the other one, .*--group -/)
    await startEmpty(fleet, a, '--group -')
    expect((await fleet.must(a, 'kv get colour')).stdout).toBe('red\n')
  }),
)

test('a recovery and a replacement can be repeated, and the survivor logs each lost member that returns', LONG, () =>
  inGrownGroup(async (fleet, a, b, c) => {
    const refusal = { code: 1, text: expect.stringContaining('needs no recovery') }
    expect(await a.dwcp('cluster recover --yes')).toMatchObject(refusal)
    for (const node of [b, c]) fleet.giveUp(node)
    await fleet.simulation.sleep(25_000)
    expect((await fleet.must(a, 'cluster recover --yes')).text).toMatch(/clients may go back.*\n.*dwcp trust revoke OLD/)
    expect((await fleet.must(a, 'cluster recover --yes')).text).toContain('was recovered already')
    await fleet.must(a, 'trust revoke n1 --identity identity')
    const spare = await fleet.addSpare()
    await fleet.must(a, 'cluster replace n1 n3')
    expect((await fleet.must(spare, 'cluster replace n1 n3')).text).toContain('unless the key of n1 was revoked before')

    for (const { switchOn } of fleet.givenUp) await switchOn()
    await fleet.simulation.sleep(8000)
    // The new member logs those that reach it too.
    expect(logged(fleet, 'a member that was given up is back').filter((line) => line.includes(` ${a.name} `))).toHaveLength(2)

    // The former recovery says nothing of a member that is lost later.
    const last = await fleet.addSpare()
    await fleet.must(a, 'cluster add n4')
    fleet.giveUp(last)
    await fleet.simulation.sleep(10_000)
    expect(await a.dwcp('cluster recover --yes')).toMatchObject(refusal)
  }),
)
