import { shareOf } from '@dwcp/sim'
import { expect, onTestFinished, test } from 'vitest'
import { NodeFleet } from '../node-fleet.ts'
import { Counter } from './counter.ts'

/** The lone node is started again at once. The owner stays dead until a keeper has taken over. */
const VICTIMS = ['a lone node', 'the owner', 'the keeper'] as const
const PLANS = VICTIMS.flatMap((victim) => (['stop', 'start'] as const).map((order) => ({ order, victim })))

test.each(shareOf('kills in a stop', PLANS, 1))(
  '$order loses nothing, and holds once it is answered, if $victim is killed at any write',
  { timeout: 1_800_000 },
  async ({ order, victim }) => {
    const peers = victim === 'a lone node' ? ['a'] : ['a', 'b', 'c']
    const fleet = await NodeFleet.open({
      peers,
      isGroup: peers.length > 1,
      env: { DWCP_TEST_MODE: 'datacenter', DWCP_TEST_WRITES: 'durable' },
      execArgv: ['--import', new URL('../write-faults.mjs', import.meta.url).href],
    })
    onTestFinished(() => fleet[Symbol.asyncDispose]())
    await Promise.all(peers.map((id) => fleet.start(id)))
    const replicas = Math.min(1, peers.length - 1)
    const succeeds = (call: Promise<unknown>): Promise<boolean> =>
      call.then(
        () => true,
        () => false,
      )
    // The group of these nodes gives up after a second, which a busy machine may need.
    const run = () => succeeds(fleet.node('a').call('run', { workload: 'store', program: 'kv', seed: 1, durable: { replicas } }))
    await fleet.until('its start', run, Boolean)
    const counter = await Counter.connect(peers.map((id) => fleet.address(id)))
    const whole = async (alive = peers) => {
      const statuses = async () => (await Promise.all(alive.map((id) => fleet.status(id, 'store')))).filter((one) => one?.durable)
      const [status] = await fleet.until('one owner', statuses, (all) => all.length === 1 && all[0]?.durable?.condition === 'running')
      return { owner: status?.owner ?? '', keeper: status?.durable?.keepers[1] ?? '', isStopped: status?.durable?.stoppedBy !== undefined }
    }
    const give = (node: string, operation: string) => succeeds(fleet.node(node).call('order', { operation, workload: 'store' }))
    const complete = (operation: string) => fleet.until(operation, async () => give((await whole()).owner, operation), Boolean)
    const prepare = async () => {
      await complete('start')
      await counter.raise()
      if (order === 'start') await complete('stop')
      const { keeper, owner } = await whole()
      return { owner, name: victim === 'the keeper' ? keeper : owner }
    }

    const rehearsal = await prepare()
    await fleet.node(rehearsal.name).call('arm', { at: 0, how: 'before' })
    await complete(order)
    const writes = (await fleet.node(rehearsal.name).call('writes', undefined)).length
    expect(writes).toBeGreaterThan(3)
    // The last point lies behind the commit, where the former checkpoint is deleted or the order has been answered.
    const points = Array.from({ length: writes + 1 }, (_, at) => at + 1)
    for (const at of shareOf('writes of a stop', points, 1)) {
      const { name, owner } = await prepare()
      const doomed = fleet.node(name)
      await doomed.call('arm', { at, how: at % 2 === 0 ? 'torn' : 'after' })
      const isAnswered = await give(owner, order)
      doomed.kill()
      await doomed.exited
      if (replicas === 0) await fleet.start(name)
      const { isStopped } = await whole(peers.filter((id) => replicas === 0 || id !== name))
      expect(isAnswered && isStopped !== (order === 'stop'), `the order was answered and forgotten at write ${at}`).toBe(false)
      const outcome = await counter.raise().then(
        () => 'answered',
        (error: { code?: string; message: string }) => error.code ?? error.message,
      )
      expect(outcome).toBe(isStopped ? 'ERR_CORE_STOPPED' : 'answered')
      if (replicas > 0) await fleet.start(name)
      expect(await whole()).toMatchObject({ isStopped })
    }
    await complete('start')
    await counter.raise()
  },
)
