// The pauses of one export, which the test steers in the engine's place, so that they do not depend on how fast the guest writes.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { HostedWorkload, StateChunk } from '@dwcp/interface'
import { createQemuDriver } from '@dwcp/machines'
import { IS_WHOLE } from '@dwcp/sim'
import { describe, expect, onTestFinished, test } from 'vitest'
import { host, moveChecked, openSite, type Site } from './tiny-machines.ts'

async function recover(site: Site): Promise<HostedWorkload> {
  const [machine] = (await createQemuDriver({ definitions: site.definitions, directory: dirname(site.directory) }).recover?.()) ?? []
  if (machine === undefined) throw new Error('the machine is gone')
  onTestFinished(() => machine.close())
  return machine
}

/** Only root may trace a process that is not its child on every host. */
const CAN_TRACE = process.getuid?.() === 0
const SEIZE =
  'import ctypes, sys; print(ctypes.CDLL(None).ptrace(0x4206, int(sys.argv[1]), None, None), end="", flush=True); sys.stdin.read()'

/** Attaches a debugger to the guest's processor. A thread can have only one, so the driver cannot hold it then. */
async function attachDebugger(thread: number): Promise<void> {
  const child = spawn('python3', ['-c', SEIZE, `${thread}`])
  onTestFinished(() => void child.kill())
  expect((await once(child.stdout, 'data')).join()).toBe('0')
}

/** Exports a guest up to its first round. It is throttled from then on, and stays in that round until the test reads on. */
async function beginExport(throttleRatio: number, means: 'hold' | 'stop' = 'hold') {
  const site = await openSite('a', { definition: { disks: [{ size: '16MiB' }] } })
  await site.run()
  const [{ 'thread-id': thread }] = (await site.monitor('query-cpus-fast')) as [{ 'thread-id': number }]
  if (means === 'stop') await attachDebugger(thread)
  await site.node.close()
  const machine = await recover(site)
  await machine.describe()
  const stop = new AbortController()
  const cancel = new AbortController()
  const steering = { bytesPerSecond: Number.POSITIVE_INFINITY, downtimeMs: 300, throttleRatio }
  const chunks = machine.export({ steering, stop: stop.signal, signal: cancel.signal })[Symbol.asyncIterator]()
  const readTo = async (isLast: (chunk: StateChunk) => boolean): Promise<StateChunk> => {
    for (let { done, value } = await chunks.next(); !done; { done, value } = await chunks.next()) if (isLast(value)) return value
    throw new Error('the export has ended')
  }
  await readTo(({ kind }) => kind === 'opaque')
  await readTo(({ kind }) => kind === 'opaque')
  // With this much left, the throttle is worth it.
  await site.onDisk('write -P 1 0 16M')
  await readTo((chunk) => chunk.kind === 'pages' && chunk.region === 1)
  /** Lets the export end. @returns whether the guest is to run on its target */
  const finish = async (): Promise<boolean> => {
    stop.abort()
    await readTo(({ kind }) => kind === 'stopped')
    const devices = await readTo(({ kind }) => kind === 'opaque')
    await readTo(({ kind }) => kind === 'final')
    await chunks.next()
    return devices.kind === 'opaque' && devices.bytes[0] === 1
  }
  const abort = async (): Promise<void> => {
    cancel.abort(new Error('cancelled'))
    await expect(readTo(() => false)).rejects.toThrow('cancelled')
  }
  const throttled = (stops: number) => expect.poll(() => machine.standstill?.throttled.stops, { timeout: 30_000 }).toBeGreaterThan(stops)
  const isHeld = (): boolean => readFileSync(`/proc/${thread}/status`, 'utf8').includes('(tracing stop)')
  return { site, machine, finish, abort, throttled, isHeld }
}

// An earlier QEMU stops an idle guest by itself, so its export cannot be held in a round.
const CAN_HOLD = host.problem === undefined && Number.parseInt(host.version ?? '0', 10) >= 9
const MEANS = CAN_TRACE && IS_WHOLE ? (['hold', 'stop'] as const) : (['hold'] as const)

describe.runIf(CAN_HOLD).each(MEANS)('an export that throttles by a %s', { timeout: 120_000 }, (means) => {
  test('counts the stops of its throttle, and marks the disks only for the last one', async () => {
    const { site, machine, finish, throttled } = await beginExport(0.8, means)
    await throttled(3)
    expect(existsSync(join(site.directory, 'mark.json'))).toBe(false)
    expect(await finish()).toBe(true)
    expect(existsSync(join(site.directory, 'mark.json'))).toBe(true)
    const { stops = 0, totalMs = 0 } = machine.standstill?.throttled ?? {}
    // Each stop is held for 40 ms. A timer may fire a little early.
    expect(totalMs).toBeGreaterThan(stops * 35)
    await machine.resume()
    await site.expectRunning()
  })

  test.each([
    ['is not throttled', 0],
    ['the throttle holds nearly all the time', 0.99],
  ])('keeps the pause that a user gives a guest that %s', async (_, ratio) => {
    const { site, machine, finish, throttled } = await beginExport(ratio, means)
    if (ratio > 0) await throttled(1)
    await site.monitor('stop')
    expect(await finish()).toBe(false)
    await machine.resume()
    expect(await site.status()).toBe('paused')
  })

  test.each([
    ['paused', true],
    ['running', false],
  ])('that is cancelled in its throttle leaves the guest %s, as its user wants it', async (status, isPaused) => {
    const { site, abort, throttled } = await beginExport(0.99, means)
    await throttled(1)
    if (isPaused) await site.monitor('stop')
    await abort()
    expect(await site.status()).toBe(status)
  })
})

describe.runIf(CAN_HOLD)('an export', { timeout: 120_000 }, () => {
  test("throttles without flushing a disk or halting the guest's clock", async () => {
    const { site, abort, throttled, isHeld } = await beginExport(0.9)
    await expect.poll(isHeld, { timeout: 30_000, interval: 7 }).toBe(true)
    await throttled(3)
    // QEMU passes this trace point in each stop, which does both.
    expect(await site.monitor('trace-event-get-state', { name: 'vm_stop_flush_all' })).toMatchObject([{ state: 'enabled' }])
    expect(readFileSync(join(site.directory, 'qemu.log'), 'utf8')).not.toContain('vm_stop_flush_all')
    await abort()
    expect(isHeld()).toBe(false)
    await site.expectRunning()
  })

  test.runIf(CAN_TRACE)('that ends with its node in a stop of the throttle is undone by the next node', async () => {
    // This stop outlasts the test.
    const { site, machine, abort } = await beginExport(10_000, 'stop')
    await expect.poll(() => site.status().catch(() => ''), { timeout: 30_000 }).toBe('paused')
    await machine.detach?.()
    await abort()
    expect(await site.status()).toBe('paused')
    await (await recover(site)).resume()
    await site.expectRunning()
  })

  test('counts the flush within the stop as a part of the pause', async () => {
    // The stop has to wait for this drive, which takes a second for each request.
    const args = ['-blockdev', 'driver=null-co,node-name=slow,latency-ns=1000000000']
    const a = await openSite('a', { definition: { args } })
    const b = await openSite('b', { definition: { args } })
    await a.run()
    let stoppedForMs = 0
    await a.node.close()
    const machine = await recover(a)
    await machine.describe()
    await a.monitor('human-monitor-command', { 'command-line': 'qemu-io slow "write 0 512"' })
    const steering = { bytesPerSecond: Number.POSITIVE_INFINITY, downtimeMs: 300, throttleRatio: 0 }
    for await (const { kind } of machine.export({ steering, stop: AbortSignal.abort(), signal: new AbortController().signal }))
      if (kind === 'stopped') stoppedForMs = machine.standstill?.stoppedForMs ?? 0
    expect(stoppedForMs).toBeGreaterThan(900)
    await machine.resume()
    await a.monitor('human-monitor-command', { 'command-line': 'qemu-io slow "write 0 512"' })
    await machine.detach?.()
    await a.restart()
    await expect.poll(() => a.node.workloads()).toMatchObject([{ id: 'vm' }])
    const { pause, throttled } = await moveChecked(a, b)
    expect(pause.lastRoundMs).toBeGreaterThan(900)
    expect(throttled).toEqual({ stops: 0, totalMs: 0 })
  })
})
