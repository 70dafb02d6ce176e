// An orchestrator for the maintenance of hosts. It needs only @dwcp/client, and the URLs and a token of the fleet's HTTP API.
import { createReadStream, statSync } from 'node:fs'
import { parseArgs } from 'node:util'
import { connect, isFleetError } from '@dwcp/client'
import { emptyHost, refillHost } from './maintenance.ts'

const USAGE = `usage: main.ts create NAME IMAGE [--on HOST] [--memory SIZE] [--port HOST_PORT:GUEST_PORT] [--durable]
       main.ts empty HOST | refill HOST | watch
DWCP_URLS and DWCP_TOKEN say where the fleet is.`

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { on: { type: 'string' }, memory: { type: 'string' }, port: { type: 'string', multiple: true }, durable: { type: 'boolean' } },
})
const cancel = new AbortController()
const { signal } = cancel
process.once('SIGINT', () => cancel.abort())

async function run([command, name, image]: readonly string[]): Promise<void> {
  const urls = process.env['DWCP_URLS']?.split(',')
  if (urls === undefined) throw new Error(USAGE)
  const fleet = connect({ urls, token: process.env['DWCP_TOKEN'] })
  if (command === 'create' && name && image) {
    const { on, memory, port: ports, durable } = values
    const diskImage = { lengthBytes: statSync(image).size, stream: () => createReadStream(image) }
    const machine = await fleet.machines.create({ name, diskImage, on, memory, ports, durable, signal })
    await machine.waitFor('running', { signal, timeoutMs: 600_000 })
    console.log(`${name} runs on ${(await machine.info({ signal })).node}`)
  } else if (command === 'empty' && name) await emptyHost(fleet, name, signal)
  else if (command === 'refill' && name) await refillHost(fleet, name, signal)
  else if (command === 'watch') {
    for await (const event of fleet.events({ signal })) {
      if (event.kind === 'state') console.log(event.workloads.map(({ id, node }) => `${id} is on ${node}`).join('\n') || 'nothing runs')
      if (event.kind === 'moved' || event.kind === 'failed-over') console.log(`${event.workload} ${event.kind} to ${event.to}`)
      if (event.kind === 'problem-found') console.log(event.problem.message)
    }
  } else throw new Error(USAGE)
}

await run(positionals).catch((error: unknown) => {
  process.exitCode = signal.aborted ? 130 : 1
  if (signal.aborted) console.error('cancelled')
  else if (isFleetError(error)) console.error(`${error.code}: ${error.message}`)
  else console.error(error instanceof Error ? error.message : error)
})
