// Set DWCP_SEED to repeat the faults of a run. Their timing against the requests still varies.

import { once } from 'node:events'
import { connect, createServer, type Socket } from 'node:net'
import { setTimeout as wait } from 'node:timers/promises'
import { seededRandom } from '@dwcp/base'
import { IS_WHOLE } from '@dwcp/sim'
import { unlessEnded } from '@dwcp/sim/process'
import { expect, onTestFinished, test } from 'vitest'
import { kv, loadWorkload } from '../../src/entries/samples.ts'
import { connectClient, type WorkloadClient } from '../../src/index.ts'
import { NodeFleet } from '../node-fleet.ts'
import { Chain } from './chain.ts'
import { openStage } from './stage.ts'

const SEED = Number(process.env['DWCP_SEED'] ?? 1)
const workload = 'store'

/** Runs chains on each client, beside requests that are aborted at any moment. */
function load(clients: readonly Pick<WorkloadClient, 'request'>[], below: (bound: number) => number) {
  const chains = clients.flatMap((client) => [8, 100].map((open) => new Chain(client, { open, pauseMs: () => below(open) })))
  const aborting = setInterval(() => {
    for (const client of clients) client.request(workload, kv.count(), { signal: AbortSignal.timeout(below(4)) }).catch(() => undefined)
  }, 5)
  onTestFinished(() => clearInterval(aborting))
  return {
    advance: () => Promise.all(chains.map((chain) => chain.advance())),
    finish: () => Promise.all(chains.map((chain) => chain.finish())),
  }
}

/** Passes connections on to a port. It can drop what the node sends, and then cut them. */
async function openRelay(port: number) {
  const pairs = new Set<readonly [Socket, Socket]>()
  const server = createServer((near) => {
    const far = connect(port, '127.0.0.1')
    pairs.add([near, far])
    for (const [from, to] of [[near, far] as const, [far, near] as const])
      from
        .setNoDelay()
        .on('error', () => to.destroy())
        .pipe(to)
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  const address = server.address()
  return {
    address: `127.0.0.1:${typeof address === 'object' ? address?.port : 0}`,
    async loseAnswers() {
      const cut = [...pairs]
      pairs.clear()
      for (const [near, far] of cut) far.unpipe(near)
      await wait(20)
      for (const socket of cut.flat()) socket.destroy()
    },
  }
}

test(`requests are carried out once and in order through moves, lost answers and restarts (seed ${SEED})`, {
  timeout: 120_000,
}, async () => {
  const random = seededRandom(SEED)
  const below = (bound: number): number => Math.floor(random() * bound)
  const stage = openStage()
  const nodes = [await stage.node('a'), await stage.node('b')]
  const relays = await Promise.all(nodes.map(({ address }) => openRelay(address.port)))
  await nodes[0]?.run(await loadWorkload('kv'), { id: workload })
  const options = { nodes: relays.map(({ address }) => address), id: 'shared', resendMs: 20 }
  const running = load([await stage.client([], options), await stage.client([], options)], below)
  for (let round = 0; round < (IS_WHOLE ? 4 : 2); round++) {
    await running.advance()
    const [from, to] = round % 2 === 0 ? nodes : nodes.toReversed()
    const losing = wait(below(60)).then(() => Promise.all(relays.map((relay) => relay.loseAnswers())))
    expect(await from?.migrate(workload, to?.address ?? '', { exceedDowntime: true })).toMatchObject({ to: to?.id })
    await losing
  }
  await running.finish()

  const { port } = nodes[0]?.address ?? { port: 0 }
  await nodes[0]?.end(workload)
  await nodes[0]?.run(await loadWorkload('kv'), { id: workload, durable: true })
  const durable = load([await stage.client([], options)], below)
  await durable.advance()
  await Promise.all([relays[0]?.loseAnswers(), nodes[0]?.close()])
  await stage.node('a', { listen: { port } })
  await durable.finish()
})

test.runIf(IS_WHOLE)(`… and through kills and take-overs (seed ${SEED})`, { timeout: 900_000 }, async () => {
  const random = seededRandom(SEED)
  const below = (bound: number): number => Math.floor(random() * bound)
  const members = ['a', 'b', 'c']
  await using fleet = await NodeFleet.open({ peers: members, isGroup: true })
  await Promise.all(members.map((id) => fleet.start(id)))
  const durable = { whenFewer: 'wait', replicas: 1, takeOverMs: 1000, logBytes: 256 * 1024 }
  const run = () => fleet.node('a').call('run', { workload, program: 'kv', seed: 1, durable }).catch(String)
  await fleet.until('the workload', run, (result) => typeof result !== 'string')
  const options = { nodes: members.map((id) => fleet.address(id)), id: 'shared', plaintext: true }
  await using one = await connectClient(options)
  await using other = await connectClient(options)
  const running = load([one, other], below)

  const look = async (): Promise<readonly string[]> => {
    const statuses = await Promise.all(members.map((id) => unlessEnded(fleet.status(id, workload))))
    return statuses.flatMap((status) => (status?.state === 'running' ? (status.durable?.keepers ?? []) : []))
  }
  const kill = async (ids: readonly string[], meanwhile?: () => Promise<unknown>): Promise<void> => {
    for (const id of ids) fleet.node(id).kill()
    await Promise.all(ids.map((id) => fleet.node(id).exited))
    await meanwhile?.()
    await Promise.all(ids.map((id) => fleet.start(id)))
  }
  const move = (owner: string) =>
    unlessEnded(fleet.node(owner).call('migrate', { workload, to: members.filter((id) => id !== owner)[below(2)] ?? '' }))
  const faults: readonly ((owner: string, keeper: string) => Promise<unknown>)[] = [
    move,
    (owner) => kill([owner], running.advance),
    (owner) => kill([owner]),
    (_, keeper) => kill([keeper]),
    () => kill(members),
    (owner) => Promise.all([move(owner), wait(below(150)).then(() => kill([members[below(3)] ?? owner]))]),
    async (owner) => {
      fleet.node(owner).kill('SIGSTOP')
      await running.advance()
      fleet.node(owner).kill('SIGCONT')
    },
  ]
  for (let round = 0; round < 3 * faults.length; round++) {
    const [owner = '', keeper = ''] = await fleet.until('two copies', look, ({ length }) => length === 2)
    await running.advance()
    await wait(below(50))
    await faults[round < faults.length ? round : below(faults.length)]?.(owner, keeper)
  }
  await running.finish()
})
