// Each state of a guest, with each order. The test plays the guest's drivers by writing to its ports through a monitor.
import { describe, expect, test } from 'vitest'
import { host, openSite, type Site } from './tiny-machines.ts'

const FAILING_DISK = JSON.stringify({
  driver: 'raw',
  'node-name': 'failing',
  file: { driver: 'blkdebug', 'inject-error': [{ event: 'read_aio', errno: 28 }], image: { driver: 'null-co', 'read-zeroes': true } },
})
const DEVICES = ['-device', 'pvpanic', '-device', 'ib700', '-action', 'panic=pause', '-action', 'watchdog=pause']
const PM1 = { status: 0x600, enable: 0x602, control: 0x604 }
const POWER_BUTTON = 0x100

const human = (site: Site, line: string) => site.monitor('human-monitor-command', { 'command-line': line })
const order = (site: Site, name: string, args: object = {}) => site.node.operations.call(name, { workload: 'vm', ...args })

async function enableAcpi(site: Site) {
  const lines = ['o /w 0xcf8 0x80000b40', 'o /w 0xcfc 0x601', 'o /w 0xcf8 0x80000b80', 'o /b 0xcfc 1', `o /h ${PM1.enable} ${POWER_BUTTON}`]
  for (const line of lines) await human(site, line)
}

const powerOff = (site: Site) => human(site, `o /h ${PM1.control} 0x2000`)
const awaitButton = (site: Site) =>
  expect
    .poll(async () => Number(String(await human(site, `i /h ${PM1.status}`)).split('=')[1]) & POWER_BUTTON, { timeout: 20_000 })
    .not.toBe(0)

interface State {
  readonly enter: (site: Site) => Promise<unknown>
  readonly args?: string[]
  readonly isProblem?: boolean
  readonly needsReset?: boolean
}

const STATES: Record<string, State> = {
  running: { enter: async () => undefined },
  paused: { enter: (site) => site.monitor('stop') },
  prelaunch: { enter: (site) => site.monitor('stop').then(() => site.monitor('system_reset')) },
  suspended: { enter: (site) => enableAcpi(site).then(() => human(site, `o /h ${PM1.control} 0x2400`)) },
  watchdog: { enter: (site) => human(site, 'o /b 0x443 15'), isProblem: true },
  'restore-vm': { enter: (site) => human(site, 'loadvm missing'), isProblem: true },
  'io-error': {
    // This reads the first sector.
    enter: (site) => human(site, 'o /b 0x1f6 0xe0').then(() => human(site, 'o /b 0x1f7 0x20')),
    args: ['-blockdev', FAILING_DISK, '-device', 'ide-hd,bus=ide.0,drive=failing,rerror=stop,cyls=1,heads=1,secs=1'],
    isProblem: true,
  },
  'guest-panicked': { enter: (site) => human(site, 'o /b 0x505 1'), isProblem: true, needsReset: true },
  shutdown: { enter: (site) => enableAcpi(site).then(() => powerOff(site)), args: ['-no-shutdown'], isProblem: true, needsReset: true },
}

describe.runIf(host.problem === undefined)('a guest', { timeout: 120_000 }, () => {
  test('that was told of a failed sync does not look healthy, also to the next process of its node', async () => {
    const file = { driver: 'blkdebug', 'inject-error': [{ event: 'none', iotype: 'flush', errno: 5 }], image: { driver: 'null-co' } }
    // The node takes it for one of its own by this name.
    const disk = JSON.stringify({ driver: 'raw', 'node-name': 'disk7', file })
    const args = ['-blockdev', disk, '-device', 'ide-hd,id=failing,bus=ide.0,drive=disk7,cyls=1,heads=1,secs=1']
    const a = await openSite('a', { definition: { args } })
    await a.run()
    const shown = () => a.node.workloads('vm').map(({ condition, status }) => [status, condition?.name])
    await human(a, 'qemu-io -d failing "write 0 512"')
    expect(shown()).toEqual([['running', undefined]])
    for (const line of ['o /b 0x1f6 0xe0', 'o /b 0x1f7 0xe7']) await human(a, line)
    await expect.poll(shown, { timeout: 20_000 }).toEqual([['failed', 'disk-error']])
    await a.restart()
    await expect.poll(shown, { timeout: 20_000 }).toEqual([['failed', 'disk-error']])
  })

  test.for(Object.entries(STATES))('is shown as %s, and no order kills it', async ([name, { enter, args = [], isProblem, needsReset }]) => {
    const options = { definition: { args: [...DEVICES, ...args], disks: [{ size: '1MiB' }] } }
    const a = await openSite('a', options)
    const b = await openSite('b', options)
    await a.run()
    const pid = await a.pid()
    const shown = (site: Site) => site.node.fleet.workloads().find(({ id }) => id === 'vm')?.condition
    const enterAgain = async () => {
      // QEMU repeats a request that has failed even after a reset, and that drive goes on failing.
      if (name !== 'io-error') {
        expect(await order(a, 'reboot', { timeoutMs: 0 })).toMatchObject({ condition: 'running' })
        await a.expectRunning()
      }
      await enter(a)
      await expect.poll(() => a.status(), { timeout: 20_000 }).toBe(name)
    }
    await enterAgain()
    await expect.poll(() => shown(a)?.name ?? 'running', { timeout: 20_000 }).toBe(name)
    expect(a.node.workloads()[0]?.condition).toEqual(shown(a))
    const problems = isProblem ? [{ workload: 'vm', message: expect.stringContaining(`(${name})`) }] : []
    expect(await a.node.operations.call('status')).toMatchObject({ problems })

    expect(await order(a, 'pause')).toEqual({ condition: await a.status() })
    expect(await a.status()).not.toBe('running')
    await enterAgain()
    if (needsReset) await expect(order(a, 'resume')).rejects.toMatchObject({ code: 'ERR_MACHINE_STATE' })
    else if (name === 'io-error') await order(a, 'resume')
    else expect(await order(a, 'resume')).toEqual({ condition: 'running' })
    await enterAgain()
    expect(await order(a, 'power-button')).toMatchObject({ isHeard: needsReset !== true })
    await enterAgain()
    const typed = await order(a, 'console.type', { data: 'eA==' }).then(() => 'taken', String)
    expect(typed).toContain(name === 'running' ? 'taken' : `stands still (${name}), so nothing was typed`)
    await order(a, 'console.read')
    expect(await order(a, 'reboot', { timeoutMs: 50 })).toMatchObject({ isClean: name === 'shutdown' })
    await enterAgain()
    // The failing drive of io-error would stay behind.
    if (name === 'restore-vm' || name === 'io-error') {
      await expect(a.node.migrate('vm', b.node.address)).rejects.toThrow('cannot move')
      expect([await a.pid(), await a.status()]).toEqual([pid, name])
      return
    }
    expect(await a.pid()).toBe(pid)
    await a.node.migrate('vm', b.node.address, { downtimeMs: 10_000 })
    await expect.poll(async () => (shown(b)?.name ?? 'running') === (await b.status())).toBe(true)
    if (needsReset) expect(await b.status()).toBe(name)
    expect(await order(b, 'reboot', { timeoutMs: 0 })).toMatchObject({ condition: 'running' })
    await b.expectRunning()
  })

  test('that shuts down for a reboot boots again in the same QEMU, and ends when it shuts down by itself', async () => {
    const a = await openSite('a')
    await a.run()
    await enableAcpi(a)
    const seen = new Set<string>()
    const watching = new AbortController()
    const watch = async () => {
      for await (const _ of a.node.changes({ signal: watching.signal })) for (const { status } of a.node.workloads('vm')) seen.add(status)
    }
    const watched = watch().catch(() => undefined)
    const reboot = order(a, 'reboot')
    await awaitButton(a)
    await expect(order(a, 'pause')).rejects.toMatchObject({ code: 'ERR_MACHINE_STATE', retryable: true })
    await powerOff(a)
    expect(await reboot).toEqual({ condition: 'running', isClean: true })
    watching.abort()
    await watched
    expect(seen).not.toContain('failed')
    await a.expectRunning()
    await enableAcpi(a)
    await order(a, 'pause')
    await order(a, 'power-button')
    await awaitButton(a)
    await powerOff(a).catch(() => undefined)
    await expect.poll(() => a.pid(), { timeout: 20_000 }).toBe(0)
  })

  test('whose arguments turn a reset into a shutdown is not rebooted', async () => {
    const a = await openSite('a', { definition: { args: ['-no-reboot'] } })
    await a.run()
    for (const timeoutMs of [0, 50]) await expect(order(a, 'reboot', { timeoutMs })).rejects.toThrow('turn a reset into a shutdown')
    await a.expectRunning()
  })

  test('takes orders from another node, stays paused through a move, and takes none during it', async () => {
    const a = await openSite('a')
    const b = await openSite('b', { node: { join: [a.node.address] } })
    await a.run()
    expect(await order(b, 'pause')).toEqual({ condition: 'paused' })
    b.hooks.wrap = (target) => ({
      async import(chunks) {
        const digest = await target.import(chunks)
        for (const name of ['resume', 'reboot', 'power-button', 'pause'])
          await expect(order(a, name)).rejects.toMatchObject({ code: 'ERR_MIGRATION_IN_PROGRESS' })
        return digest
      },
    })
    expect(await b.node.fleet.migrate('vm', 'b', { downtimeMs: 10_000 })).toMatchObject({ condition: 'paused' })
    await expect.poll(() => a.node.fleet.workloads(), { timeout: 20_000 }).toMatchObject([{ node: 'b', condition: { name: 'paused' } }])
    expect(await order(a, 'resume')).toEqual({ condition: 'running' })
    await b.expectRunning()
  })

  test('takes orders only from a deployer, and of a tenant only from its own', async () => {
    const a = await openSite('a')
    await a.node.run({ kind: 'qemu', machine: 'vm' }, { id: 'shop/vm' })
    try {
      const orders = {
        pause: {},
        resume: {},
        reboot: { timeoutMs: 0 },
        'power-button': {},
        'console.read': {},
        'console.type': { data: '' },
      }
      for (const [name, args] of Object.entries(orders)) {
        const call = (caller: object) => a.node.operations.call(name, { workload: 'shop/vm', ...args }, caller)
        await expect(call({ role: 'caller' })).rejects.toMatchObject({ code: 'ERR_CORE_DENIED' })
        await expect(call({ role: 'admin', tenant: 'bank' })).rejects.toThrow('there is no workload shop/vm')
        await call({ role: 'deployer', tenant: 'shop' })
      }
    } finally {
      await a.node.end('shop/vm')
    }
  })
})
