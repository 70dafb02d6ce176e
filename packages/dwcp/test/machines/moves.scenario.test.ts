import { randomBytes } from 'node:crypto'
import { existsSync } from 'node:fs'
import { readFile, rename, rm, stat, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import type { StateChunk } from '@dwcp/interface'
import { createQemuDriver } from '@dwcp/machines'
import { IS_WHOLE } from '@dwcp/sim'
import { describe, expect, test } from 'vitest'
import { host, MEMORY_BYTES, moveChecked, openSite, qemuImg, type Site } from './tiny-machines.ts'

const MIB = 1 << 20
const SLOW_LINK = { mode: 'internet' } as const
/** On the first of these links the pages go through a pipe, and on the second through the session. */
const BOTH_PATHS = ['datacenter', 'internet'] as const
const PATHS = IS_WHOLE ? BOTH_PATHS : BOTH_PATHS.slice(0, 1)

async function pair(options?: Parameters<typeof openSite>[1]) {
  return [await openSite('a', options), await openSite('b', options)] as const
}

/** Gives the target's import the chunks that `change` makes of the real ones. */
function intercept(site: Site, change: (chunk: StateChunk) => StateChunk | Promise<StateChunk>) {
  site.hooks.wrap = (target) => ({
    import: (chunks) =>
      target.import(
        (async function* () {
          for await (const chunk of chunks) yield await change(chunk)
        })(),
      ),
  })
}

describe.runIf(host.problem === undefined)('a virtual machine', { timeout: 120_000 }, () => {
  test('moves with a thin disk that is written meanwhile, and comes back with only what has changed', async () => {
    const [a, b] = await pair({ definition: { disks: [{ size: '100GiB', from: 'image' }] }, node: SLOW_LINK })
    await writeFile(join(a.definitions, 'image'), randomBytes(8 * MIB))
    await a.run()
    await a.onDisk('write -P 7 99G 5k')
    await a.onDisk('write -P 0 50G 4M')
    const writes: Promise<unknown>[] = []
    const there = await moveChecked(a, b, {
      onProgress: ({ phase }) => phase === 'copying' && writes.length === 0 && writes.push(a.onDisk('write -P 9 4608 1M')),
    })
    await Promise.all(writes)
    expect(there.wireBytes).toBeGreaterThan(6 * MIB)
    await b.expectRunning()
    expect(await a.pid()).toBe(0)
    expect((await stat(b.disk)).blocks * 512).toBeLessThan(10 * MIB)

    await b.onDisk('write -P 3 2M 64k')
    await b.onDisk('discard 4M 1M')
    // A failure must leave the old disk and the bitmap of use.
    intercept(a, (chunk) => (chunk.kind === 'stopped' ? Promise.reject(new Error('no luck')) : chunk))
    await expect(b.node.migrate('vm', a.node.address, { downtimeMs: 10_000 })).rejects.toThrow(/no luck/)
    await b.expectRunning()
    await b.onDisk('write -P 4 3M 4k')
    const back = await moveChecked(b, a)
    expect(back.wireBytes).toBeLessThan(MIB / 8)
    await a.expectRunning()

    await a.node.end('vm')
    expect(await b.run()).toMatchObject({ owner: 'a' })
    expect(await a.onDisk('read -q -P 4 3M 4k')).toBe('')
  })

  test('sends only what lies above its base, and is refused where that is missing or another one', async () => {
    const [a, b] = await pair({ definition: { disks: [{ size: '16MiB', base: 'base.raw' }] } })
    const base = randomBytes(16 * MIB)
    await writeFile(join(a.definitions, 'base.raw'), base)
    await a.run()
    await a.onDisk('write -P 1 5k 3k')
    await a.onDisk('write -z 1M 1M')
    await expect(a.node.migrate('vm', b.node.address)).rejects.toThrow(/names the image .*base.raw, which is missing on this node/)
    await writeFile(join(b.definitions, 'base.raw'), Buffer.from(base).fill(1, 9000, 9100))
    await expect(a.node.migrate('vm', b.node.address)).rejects.toThrow(/the base image \("disks\[0\].base"\) is another one/)
    await b.expectNothing()
    await writeFile(join(b.definitions, 'base.raw'), base)
    await a.monitor('stop')
    expect((await moveChecked(a, b)).wireBytes).toBeLessThan(8 * MIB)
  })

  test('is refused before its first byte by a node on which it would differ', async () => {
    const [a, b] = await pair()
    await a.run()
    await writeFile(join(b.definitions, 'large'), Buffer.alloc(128 << 10))
    await a.monitor('device_add', { driver: 'virtio-rng-pci', id: 'late' })
    const cases: [Parameters<Site['define']>[0], RegExp][] = [
      [{ memory: '32776KiB' }, /"memory" is 32776 KiB on the target, and 16392 KiB on the source/],
      [{ cpu: 'Nehalem' }, /"cpu" is Nehalem on the target, and qemu64,\S+ on the source/],
      [{ type: 'q35' }, /the machine type is pc-q35-\S+ on the target, and pc-i440fx-\S+ on the source/],
      [{ disks: [{ size: '1MiB' }] }, /"disks" is 1 MiB on the target, and none on the source/],
      [{}, /only the source has 1 × device virtio-rng-pci/],
      [{ args: ['-bios', 'large'] }, /only the target has memory or ROM pc.bios of 128 KiB/],
      [{ args: ['-device', 'no-such-thing'] }, /QEMU has ended: .*no-such-thing/],
    ]
    const phases = new Set<string>()
    for (const [definition, refusal] of cases) {
      await b.define(definition)
      await expect(a.node.migrate('vm', b.node.address, { onProgress: ({ phase }) => phases.add(phase) })).rejects.toThrow(refusal)
      await b.expectNothing()
    }
    expect([...phases]).toEqual(['preparing'])
    await b.define({ args: ['-device', 'virtio-rng-pci'] })
    await moveChecked(a, b)
  })

  test.each(BOTH_PATHS)('runs on after a cancel at any step, and after a stream that its target cannot load: %s', async (mode) => {
    const [a, b] = await pair({ definition: { disks: [{ size: '8MiB' }] }, node: { mode } })
    await a.run()
    await a.onDisk('write -P 1 0 4M')
    for (const step of ['copying', 'stopped']) {
      const abort = new AbortController()
      const onProgress = ({ phase }: { phase: string }) => phase === step && abort.abort(new Error('cancelled'))
      await expect(a.node.migrate('vm', b.node.address, { downtimeMs: 10_000, signal: abort.signal, onProgress })).rejects.toThrow(
        'cancelled',
      )
      await a.expectRunning()
      await b.expectNothing()
    }
    let isStopped = false
    intercept(b, (chunk) => {
      isStopped ||= chunk.kind === 'stopped'
      if (!isStopped || chunk.kind !== 'opaque') return chunk
      return {
        kind: 'opaque',
        bytes: Buffer.from(Buffer.from(chunk.bytes).toString('latin1').replace('mc146818rtc', 'mc146818rtx'), 'latin1'),
      }
    })
    await expect(a.node.migrate('vm', b.node.address, { downtimeMs: 10_000 })).rejects.toThrow(/could not be loaded.*mc146818rtx/)
    await a.expectRunning()
    await b.expectNothing()
    expect('lanes' in (await moveChecked(a, b))).toBe(mode === 'datacenter')
  })

  test('that is paused arrives paused, also after a failure, and one that reboots on the way arrives right', async () => {
    const [a, b] = await pair()
    await a.run()
    await a.monitor('stop')
    intercept(b, (chunk) => (chunk.kind === 'final' ? Promise.reject(new Error('no luck')) : chunk))
    await expect(a.node.migrate('vm', b.node.address, { downtimeMs: 10_000 })).rejects.toThrow(/no luck/)
    expect(await a.status()).toBe('paused')
    await moveChecked(a, b)
    expect(await b.status()).toBe('paused')
    await b.monitor('cont')
    let reset: Promise<unknown> | undefined
    await moveChecked(b, a, { onProgress: ({ phase }) => void (phase === 'copying' && (reset ??= b.monitor('system_reset'))) })
    await reset
    await a.expectRunning()
  })

  test.each(PATHS)('that ends on the way is recorded as ended, and leaves nothing on its target: %s', async (mode) => {
    const [a, b] = await pair({ node: { mode } })
    await a.run()
    let quit: Promise<unknown> | undefined
    intercept(b, async (chunk) => {
      await (quit ??= a.monitor('quit').catch(() => undefined))
      return chunk
    })
    await expect(a.node.migrate('vm', b.node.address)).rejects.toThrow(/vm has ended while it was moving/)
    await expect.poll(() => a.node.workloads()).toMatchObject([{ state: 'ended' }])
    await b.expectNothing()
  })

  test.each(PATHS)('that writes too fast is throttled, and then refused with figures: %s', async (mode) => {
    const [a, b] = await pair({ isRestless: true, node: { mode } })
    await a.run()
    intercept(b, (chunk) => (chunk.kind === 'pages' ? delay(40, chunk) : chunk))
    const statuses = new Set<string>()
    // Throttling begins after two rounds in a row that gain nothing. On a busy host the guest may write too little for that in one move.
    for (let moves = 0; moves < 8 && !statuses.has('paused'); moves++) {
      const [{ 'thread-id': thread }] = (await a.monitor('query-cpus-fast')) as [{ 'thread-id': number }]
      const refused = a.node.migrate('vm', b.node.address, { downtimeMs: 40, maxRounds: 9 }).catch((error: Error) => error.message)
      while ((await Promise.race([refused, delay(5)])) === undefined) {
        // The thread is gone if the move has succeeded.
        const status = await readFile(`/proc/${thread}/status`, 'utf8').catch(() => '')
        statuses.add(status.includes('(tracing stop)') ? 'paused' : 'running')
      }
      const outcome = await refused
      // It may even write so little that the move fits its budget.
      if (typeof outcome !== 'string') {
        await b.node.migrate('vm', a.node.address, { downtimeMs: 60_000 })
        statuses.clear()
        continue
      }
      expect(outcome).toMatch(/KiB are left, changing at .* the budget is 40 ms/)
    }
    expect(statuses).toEqual(new Set(['running', 'paused']))
    await a.expectRunning()
  })

  test('has its memory reserved on a target that has not heard of its needs', async () => {
    // Another fleet is not told, which is the same to the target as a restart after it was told.
    const [a, b] = await Promise.all([openSite('a'), openSite('b', { node: { cluster: 'other' } })])
    await a.run()
    await a.node.migrate('vm', b.node.address, { exceedDowntime: true })
    await expect.poll(() => b.node.fleet.workloads()[0]?.demand.memoryBytes).toBe(MEMORY_BYTES)
  })

  test('outlives its node, and never overwrites the disks of one that has ended', async () => {
    const [a, b] = await pair({ definition: { disks: [{ size: '1MiB' }] } })
    await b.run()
    await b.node.end('vm')
    await a.run()
    const pid = await a.pid()
    await a.restart()
    await expect.poll(() => a.node.workloads()).toMatchObject([{ id: 'vm', state: 'running' }])
    expect(await a.pid()).toBe(pid)
    await expect(a.node.migrate('vm', b.node.address)).rejects.toThrow(/has disks of its own for a machine named vm/)
    expect(existsSync(b.disk)).toBe(true)
    await a.expectRunning()
  })

  test('comes back to a node that crashed before it marked its disks as a copy, and other disks do not', async () => {
    const [a, b] = await pair({ definition: { disks: [{ size: '1MiB' }] } })
    const markOf = (site: Site) => join(site.directory, 'mark.json')
    await a.run()
    let leaving = ''
    let arrived = ''
    b.hooks.wrap = (target) => ({
      async import(chunks) {
        const digest = await target.import(chunks)
        leaving = await readFile(markOf(a), 'utf8')
        arrived = await readFile(markOf(b), 'utf8')
        return digest
      },
    })
    await a.node.migrate('vm', b.node.address, { downtimeMs: 10_000 })
    expect([leaving, arrived].map((mark) => JSON.parse(mark).disks)).toEqual(['leaving', 'arrived'])
    for (const [from, to, mark] of [[b, a, leaving] as const, [a, b, arrived] as const]) {
      await writeFile(markOf(to), mark)
      await from.onDisk(`write -P ${mark.length} 0 4k`)
      await moveChecked(from, to)
    }

    const lineageOf = (site: Site) => join(site.directory, 'lineage.json')
    const identityOf = async (site: Site) => JSON.parse(await readFile(lineageOf(site), 'utf8')).identity
    await b.node.end('vm')
    // A node that runs may be rewriting the machine's note, which would bring the file back.
    await b.node.close()
    await rm(lineageOf(b))
    await b.restart()
    await b.run()
    expect(await identityOf(b)).not.toBe(await identityOf(a))
    await writeFile(markOf(a), leaving)
    await expect(b.node.migrate('vm', a.node.address)).rejects.toThrow(/has disks of its own/)
  })

  test('builds on an old copy only if that has all disks, over the base of the definition', async () => {
    const disks = (base: string) => ({ disks: [{ size: '1MiB', base }, { size: '1MiB' }] })
    const [a, b] = await pair({ definition: disks('base') })
    for (const site of [a, b]) await writeFile(join(site.definitions, 'base'), Buffer.alloc(MIB, 1))
    const data = (site: Site) => join(site.directory, 'disk-1.qcow2')
    await a.run()
    await a.monitor('human-monitor-command', {
      'command-line': 'qemu-io -d /machine/peripheral-anon/device[1]/virtio-backend "write -P 5 0 64k"',
    })
    await moveChecked(a, b)
    await rename(join(a.definitions, 'base'), join(a.definitions, 'old base'))
    await writeFile(join(a.definitions, 'base'), Buffer.alloc(MIB, 2))
    await a.define(disks('old base'))
    await expect(b.node.migrate('vm', a.node.address, { downtimeMs: 10_000 })).rejects.toThrow(/disk-0.qcow2 has 1 MiB over .*old base/)
    await rm(data(a))
    await moveChecked(b, a)
    expect(await qemuImg('compare', '-U', data(a), data(b))).toContain('identical')
  })

  test('keeps its disks when another machine has taken its name, and when it fails to start, with or without the first one', async () => {
    const disks = [{ size: '1MiB' }, { size: '1MiB' }]
    const a = await openSite('a', { definition: { disks } })
    await a.run()
    await a.node.close()
    const [found] = (await createQemuDriver({ definitions: a.definitions, directory: dirname(a.directory) }).recover?.()) ?? []
    await found?.release({ workload: 'vm', epoch: 3, owner: 'b', active: true })
    expect(await a.pid()).toBe(0)
    expect(existsSync(join(a.directory, 'mark.json'))).toBe(false)

    await a.restart()
    await a.define({ disks, args: ['-device', 'no-such-thing'] })
    await expect(a.run()).rejects.toThrow(/no-such-thing/)
    await rm(a.disk)
    await expect(a.run()).rejects.toThrow(/has lost .*disk-0.qcow2/)
    expect(existsSync(join(a.directory, 'disk-1.qcow2'))).toBe(true)
  })

  test('does not move with a drive that would stay behind, nor start from disks that its definition does not describe', async () => {
    const [a, b] = await pair({ definition: { disks: [{ size: '1MiB' }], args: ['-drive', 'file=own.qcow2,if=virtio'] } })
    await expect(a.run()).rejects.toThrow(/QEMU has ended: .*own.qcow2/)
    await a.expectNothing()
    await qemuImg('create', '-f', 'qcow2', join(a.definitions, 'own.qcow2'), '1M')
    await a.run()
    await expect(a.node.migrate('vm', b.node.address)).rejects.toThrow(/writes to own.qcow2, which is not among its "disks"/)
    await a.node.end('vm')
    await a.define({ disks: [{ size: '2MiB', base: 'own.qcow2' }] })
    await expect(a.run()).rejects.toThrow(/has 1 MiB and no base, and .* says 2 MiB over/)
    expect(await a.pid()).toBe(0)
  })
})
