// Nodes and hosts are cut short at the steps of an order, and the next process goes on. The guest hears its power button.
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createQemuDriver } from '@dwcp/machines'
import { politeArgs, politeFirmware } from '@dwcp/sim'
import { describe, expect, onTestFinished, test } from 'vitest'
import { killHost, openTrio, SOON, whole } from './kept-sites.ts'
import { byteOf, DISK, runAndWrite, start, stop, twoSites } from './off-sites.ts'
import { host, openSite, type Site } from './tiny-machines.ts'

const order = (site: Site, name: string, args: object = {}, signal?: AbortSignal) =>
  site.node.operations.call(name, { workload: 'vm', ...args }, { signal })
const statusOn = ({ node }: Site) => node.workloads('vm')[0]?.status
const reaches = (site: Site, status: string) => expect.poll(() => statusOn(site), SOON).toBe(status)
/** A B for each boot, and an S for each shutdown. */
const lifeOn = ({ definitions }: Site): string => readFileSync(join(definitions, 'life'), 'utf8')
const lives = (site: Site, life: string) => expect.poll(() => lifeOn(site), SOON).toBe(life)
const expectNoProblem = (site: Site) => expect.poll(() => site.node.operations.call('status'), SOON).toMatchObject({ problems: [] })

async function politeSite(): Promise<Site> {
  const site = await openSite('a', { definition: { disks: [DISK], args: politeArgs('life') } })
  writeFileSync(join(site.definitions, 'rom'), politeFirmware())
  await start(site)
  await lives(site, 'B')
  return site
}

/** Whether the power button has been pressed since the guest's boot. */
const isPressed = async (site: Site): Promise<boolean> =>
  (Number(String(await site.monitor('human-monitor-command', { 'command-line': 'i /h 0x600' })).split('=')[1]) & 0x100) !== 0

/** Closes the node, and ends its QEMU. */
async function cut(site: Site, end: (pid: number) => unknown): Promise<void> {
  const pid = await site.pid()
  await site.node.close()
  await end(pid)
  await expect.poll(() => existsSync(`/proc/${pid}/fd/3`), SOON).toBe(false)
}

describe.runIf(host.problem === undefined)('a machine', { timeout: 180_000 }, () => {
  test('starts again after its host, unless it has shut itself down, or was stopped or ended', async () => {
    const a = await politeSite()
    const pid = await a.pid()
    await a.restart()
    expect([await a.pid(), statusOn(a)]).toEqual([pid, 'running'])
    for (const [index, signal] of ['SIGKILL', 'SIGTERM'].entries()) {
      await cut(a, (now) => process.kill(now, signal))
      await a.restart()
      await lives(a, 'B'.repeat(2 + index))
      await reaches(a, 'running')
      await expectNoProblem(a)
    }
    await cut(a, () => a.monitor('system_powerdown'))
    await a.restart()
    await reaches(a, 'failed')
    for (const turnOff of [() => stop(a), () => a.node.end('vm'), () => order(a, 'power-button')]) {
      const before = lifeOn(a)
      await start(a)
      await lives(a, `${before}B`)
      await turnOff()
      await reaches(a, 'stopped')
      await a.restart()
      await expectNoProblem(a)
      expect([statusOn(a), await a.pid()]).toEqual(['stopped', 0])
    }
  })

  test('reboots by the order of a driver that has no node', async () => {
    const a = await politeSite()
    await stop(a)
    const before = lifeOn(a)
    const driver = createQemuDriver({ definitions: a.definitions, directory: join(a.definitions, 'alone') })
    const machine = await driver.run({ id: 'alone', machine: 'vm' })
    onTestFinished(() => machine.close())
    await machine.resume()
    await lives(a, `${before}B`)
    const reboot = (timeoutMs: number) => machine.orders?.['reboot']?.({ timeoutMs }, new AbortController().signal)
    expect(await reboot(60_000)).toMatchObject({ isClean: true })
    await lives(a, `${before}BSB`)
    expect(await reboot(0)).toMatchObject({ isClean: false })
    await lives(a, `${before}BSBB`)
  })

  test('is pending while it cannot start again, which becomes a problem, and starts when it can', async () => {
    const a = await politeSite()
    await cut(a, (pid) => process.kill(pid, 'SIGKILL'))
    await a.define({ disks: [DISK], wrong: true })
    await a.restart()
    const problems = [{ workload: 'vm', message: expect.stringContaining('vm should run, and has not started') }]
    await expect.poll(() => a.node.operations.call('status'), SOON).toMatchObject({ problems })
    expect(statusOn(a)).toBe('pending')
    await a.define({ disks: [DISK], args: politeArgs('life') })
    await a.restart()
    await lives(a, 'BB')
    await expectNoProblem(a)
  })

  test('finishes a reboot and a stop in the next process of its node, and a reboot that was cancelled too late', async () => {
    const a = await politeSite()
    const pid = await a.pid()
    const interrupt = async (name: string, cancel: () => unknown, signal?: AbortSignal) => {
      const answer = order(a, name, {}, signal).catch(() => 'none')
      await expect.poll(() => isPressed(a), SOON).toBe(true)
      await cancel()
      expect(await answer).toBe('none')
    }
    await interrupt('reboot', () => a.node.close())
    await lives(a, 'BS')
    await a.restart()
    await lives(a, 'BSB')
    await reaches(a, 'running')
    const caller = new AbortController()
    await interrupt('reboot', () => caller.abort(), caller.signal)
    await lives(a, 'BSBSB')
    await reaches(a, 'running')
    expect(await a.pid()).toBe(pid)
    // The guest stands still, so only the next process can bring it to shut down.
    await interrupt('stop', () => a.monitor('stop').then(() => a.node.close()))
    await a.restart()
    await reaches(a, 'stopped')
    expect(lifeOn(a)).toBe('BSBSBS')
  })

  test.for([false, true])('waits for the news of its fleet, and yields to other disks (group: %s)', async (isGroup) => {
    const [a, b] = await twoSites({ isGroup })
    await runAndWrite(a, 1)
    await b.node.close()
    await cut(a, (pid) => process.kill(pid, 'SIGKILL'))
    await a.restart()
    await expect.poll(() => a.node.fleet.off(), SOON).toMatchObject([{ status: 'pending' }])
    await b.restart()
    await reaches(a, 'running')
    expect(byteOf(a)).toBe(1)

    process.kill(await a.pid(), 'SIGKILL')
    await reaches(a, 'failed')
    await start(b, { on: 'b', useDisks: 'blank' })
    await b.node.end('vm')
    await a.restart()
    await expect.poll(() => a.node.fleet.off(), SOON).toMatchObject([{ node: 'b', status: 'stopped' }])
    await expectNoProblem(a)
    expect(a.node.fleet.workloads()).toEqual([])
  })

  test('boots only by force without a group while a host that may have newer disks is silent', async () => {
    const [a, b] = await twoSites()
    await runAndWrite(a, 1)
    await expect.poll(() => a.node.fleet.nodes().find(({ id }) => id === 'b')?.traits, SOON).toBeDefined()
    await b.node.close()
    await cut(a, (pid) => process.kill(pid, 'SIGKILL'))
    await a.restart()
    const problem = { message: expect.stringMatching(/vm does not start by itself.* on b,.*dwcp start --machine vm --force-disks/) }
    await expect
      .poll(() => a.node.operations.call('status'), { timeout: 90_000 })
      .toMatchObject({ problems: expect.arrayContaining([expect.objectContaining(problem)]) })
    expect(a.node.fleet.off()).toMatchObject([{ status: 'pending' }])
    await expect(start(a)).rejects.toThrow(/newer disks on b, .*--force-disks/)
    await start(a, { useDisks: 'force' })
    await stop(a)
    await start(a)
    expect(byteOf(a)).toBe(1)

    await cut(a, (pid) => process.kill(pid, 'SIGKILL'))
    rmSync(join(a.directory, '../../data/ownership/addresses.json'))
    await a.restart()
    await reaches(a, 'running')
  })

  test('is stopped by the replica to which it fails over during its stop', async () => {
    const { sites, named } = await openTrio()
    const [a] = sites
    await a.node.run({ kind: 'qemu', machine: 'vm' }, { id: 'vm', durable: { replicas: 1 } })
    const replica = named((await whole(a))[0])
    const answer = order(a, 'stop').catch(() => 'none')
    await expect.poll(() => replica.node.fleet.workloads()[0]?.status, SOON).toBe('stopping')
    await killHost(a)
    expect(await answer).toBe('none')
    await expect.poll(() => replica.node.workloads('vm')[0], SOON).toMatchObject({ owner: replica.node.id, status: 'stopping' })
  })
})
