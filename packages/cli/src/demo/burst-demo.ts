import { existsSync } from 'node:fs'
import { mkdir, mkdtemp, readdir, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { type CostReport, localProvider } from '@dwcp/cloud/internal'
import { ControlClient, type PoolSpec } from '@dwcp/control'
import { connectClient } from '@dwcp/core'
import { kv } from '@dwcp/core/samples'
import { foundCluster } from '@dwcp/core/security'
import { costOf, printCost } from '../commands/cloud/cost-command.js'
import { ownCommand, startNodeProcess } from '../connection/child.js'
import { statusOf } from '../connection/running-node.js'
import { readSecurity } from '../connection/security-flags.js'
import { cliError } from '../errors.js'
import type { Output } from '../terminal/output.js'
import { type CleanUp, withCleanUp } from './demo-stage.js'

interface BurstReport {
  readonly event: 'report'
  /** Whether the workload has answered on a rented machine and kept its state, and no machine is left. */
  readonly verified: boolean
  /** From the record of the order until the workload's first answer. */
  readonly orderToAnswerMs: number
  readonly cost: CostReport
}

const POOL: PoolSpec = {
  kind: 'pool',
  name: 'burst',
  provider: 'local',
  machines: [
    { type: 'large', cpu: 8, memory: '4GiB', usdPerHour: 0.4 },
    { type: 'small', cpu: 2, memory: '1GiB', usdPerHour: 0.1 },
  ],
  limits: { nodes: 2, usdPerHour: 1 },
  wait: '1s',
  idle: '2s',
}
const STEP_MS = 120_000
const POLL_MS = 50

/** Fills a node, so that the group rents a machine for the next workload. Then it makes room, so that the machine is given back. */
export function showBurst(signal: AbortSignal, output: Output): Promise<BurstReport> {
  return withCleanUp({ signal }, (cleanUp) => runSteps(signal, output, cleanUp))
}

async function runSteps(signal: AbortSignal, output: Output, cleanUp: CleanUp): Promise<BurstReport> {
  const root = await mkdtemp(join(tmpdir(), 'dwcp-burst-'))
  const directory = join(root, 'home')
  const identity = join(root, 'identity')
  const rented = join(root, 'home', 'rented')
  const provider = localProvider({ cluster: 'demo', directory: rented, command: ownCommand() })
  cleanUp.defer(async () => {
    const late = AbortSignal.timeout(STEP_MS)
    for (const { id } of await provider.list(late)) await provider.destroy(id, late)
    await rm(root, { recursive: true, force: true })
  })
  await mkdir(directory)
  await foundCluster(identity, { cluster: 'demo', nodeId: 'home' })
  const flags = ['--dir', directory, '--listen', '127.0.0.1:0', '--capacity', 'cpu=1', '--drain-timeout', '0s', '--attached']
  const command = ownCommand('node', '--identity', identity, '--invite', '--group', 'home', ...flags)
  const home = cleanUp.use(await startNodeProcess(command, { directory, signal }))
  const control = new ControlClient((...call) => home.caller.call(...call))
  const cost = (): Promise<CostReport> => costOf(home.caller)
  const client = await connectClient({ nodes: [(await statusOf(home)).address], ...(await readSecurity({ identity })) })
  cleanUp.use(client)
  const ask = async (payload: Uint8Array): Promise<Uint8Array> => (await client.request('shop/report', payload, { signal })).payload
  let shown = 0
  let orderedMs = Number.NaN
  /** Prints the decisions of the loop until a condition holds. */
  const until = async (what: string, holds: () => Promise<boolean>): Promise<void> => {
    for (const endMs = performance.now() + STEP_MS; performance.now() < endMs; await delay(POLL_MS, undefined, { signal })) {
      const isDone = await holds()
      for (const record of (await control.records()).filter(({ serial, who }) => serial > shown && who === 'loop')) {
        if (record.what === 'order') orderedMs = Date.parse(record.time)
        shown = record.serial
        output.line(`  ${output.palette.dim(record.time.slice(11, 23))}  ${record.what} ${record.subject}: ${record.error ?? record.why}`)
        output.record({ event: 'decision', ...record })
      }
      if (isDone) return
    }
    throw cliError('ERR_CLI_CHILD', `${what} has not happened within two minutes: ${(await control.explain(POOL.name)).why}`)
  }
  const placeOf = async (name: string): Promise<string | undefined> =>
    (await control.get({ name })).specs.find(({ state }) => state === 'running')?.node

  output.line(`${output.palette.bold('dwcp demo --burst')}: the machines are processes on this host, and their prices are made up`)
  output.line()
  output.line('The node home has one core, and two workloads need one each.')
  const workloads = ['shop/cart', 'shop/report'].map((name) => ({ kind: 'workload', name, program: 'kv', demand: { cpu: 1 } }) as const)
  await control.apply([POOL, { kind: 'tenant', name: 'shop' }, ...workloads])
  await until('the start on a rented machine', async () => (await placeOf('shop/report')) !== undefined)
  const machine = await placeOf('shop/report')
  await ask(kv.put('written on', Buffer.from(machine ?? '')))
  const orderToAnswerMs = Date.now() - orderedMs
  output.line(`shop/report answers on ${machine}, ${orderToAnswerMs} ms after the host was requested.`)
  output.line()
  await until('the bill', async () => (await cost()).pools.some(({ tenants }) => tenants.some(({ tenant }) => tenant === 'shop')))
  printCost(await cost(), output)

  output.line()
  output.line('Now shop/cart is deleted, which makes room on home.')
  await control.delete('shop/cart')
  await until('the end of the machine', async () => (await cost()).machines.length === 0)
  const kept = Buffer.from(kv.decode(await ask(kv.get('written on'))).value ?? []).toString()
  const isGone = existsSync(rented) && (await readdir(rented)).length === 0
  const verified = machine !== 'home' && kept === machine && (await placeOf('shop/report')) === 'home' && isGone
  if (verified)
    output.line(`${output.palette.green('✓')} shop/report runs on home with the key that it got on ${machine}, and no machine is left.`)
  return { event: 'report', verified, orderToAnswerMs, cost: await cost() }
}
