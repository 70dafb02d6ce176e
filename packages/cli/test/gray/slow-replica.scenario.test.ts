import { randomBytes } from 'node:crypto'
import { mkdirSync, mkdtempSync, readFileSync, realpathSync, writeFileSync } from 'node:fs'
import { createServer, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { eventuallyWithin } from '@dwcp/compliance'
import type { MigrationReport, WorkloadStatus } from '@dwcp/core'
import { expect, onTestFinished, test } from 'vitest'
import { echoFirmware } from '../machines/echo-firmware.ts'
import { HOSTS, type HostName, ThreeHosts } from '../machines/three-hosts.ts'
import { cleanUpLater, FaultyHost } from './faulty-host.ts'
import { buildGrayTools, canRunGrayLab } from './gray-tools.ts'

const MIB = 2 ** 20
const CACHE_BYTES = 24 * MIB
const eventually = eventuallyWithin(120_000, 100)

test.skipIf(!canRunGrayLab)(
  'a replica whose disk reads slowly gives it up, and gets the pages of a move',
  { timeout: 300_000 },
  async () => {
    await using tools = await buildGrayTools()
    const folder = realpathSync(mkdtempSync(join(tmpdir(), 'dwcp-slow-')))
    await using _cleanUp = cleanUpLater(folder)
    const definitions = join(folder, 'definitions')
    const cache = randomBytes(CACHE_BYTES)
    // The guest's memory holds its disk, as a page cache would.
    const args = ['-nodefaults', '-bios', 'rom', '-device', `loader,file=image,addr=${MIB},force-raw=on`, '-qmp', 'unix:user.sock']
    const definition = { memory: '32776KiB', accelerator: 'tcg', disks: [{ size: '64MiB', from: 'image' }], ports: [], args }
    mkdirSync(definitions)
    for (const [name, content] of Object.entries({ image: cache, rom: echoFirmware(), 'guest.json': JSON.stringify(definition) }))
      writeFileSync(join(definitions, name), content)
    // Each QEMU calls this monitor, and the target's is the last.
    const monitors: Socket[] = []
    const server = createServer((socket) => monitors.push(socket.on('error', () => undefined))).listen(join(definitions, 'user.sock'))
    onTestFinished(() => void server.close())
    const faulty = new Map(HOSTS.map((name) => [name, new FaultyHost(join(folder, name), { ...tools, canMount: false })]))
    for (const host of faulty.values()) await host.open()
    await using hosts = new ThreeHosts(folder, definitions, (name) => ({
      env: faulty.get(name)?.env ?? {},
      options: { mode: 'datacenter' },
    }))
    await hosts.open()
    await eventually(() => hosts.call('a', 'run-machine', { machine: 'guest', durable: { takeOverMs: 60_000 } }))
    const to = await eventually(async () => {
      const { durable } = (await hosts.call<{ workloads: WorkloadStatus[] }>('a', 'status')).workloads[0] ?? {}
      expect([durable?.condition, durable?.keepers.length]).toEqual(['running', 2])
      return durable?.keepers.find((name) => name !== 'a') as HostName
    })

    faulty.get(to)?.set('readMs', 500)
    const report = await hosts.call<MigrationReport>('a', 'fleet-migrate', { workload: 'guest', to, exceedDowntime: true })
    expect(faulty.get(to)?.hits).toBeGreaterThan(0)
    expect(report.reusedBytes?.memoryFromDisks).toSatisfy((bytes) => bytes > 0 && bytes < CACHE_BYTES / 2)

    const saved = join(folder, 'memory')
    const monitor = monitors.at(-1) as Socket
    const save = { execute: 'pmemsave', arguments: { val: MIB, size: CACHE_BYTES, filename: saved }, id: 'saved' }
    monitor.write(`{"execute":"qmp_capabilities"}${JSON.stringify(save)}`)
    for await (const answer of monitor) if (String(answer).includes('saved')) break
    expect(readFileSync(saved).equals(cache)).toBe(true)
  },
)
