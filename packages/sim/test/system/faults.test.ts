// What cannot be done to this machine in a test: the faults of simulated hosts, disks and links.
import { once } from 'node:events'
import type { Socket } from 'node:net'
import { expect, test } from 'vitest'
import type { Globals } from '../../src/system/builtins.ts'
import { HOME } from '../../src/system/file-table.ts'
import type { Host } from '../../src/system/host.ts'
import { Process } from '../../src/system/process.ts'
import { type Builtins, codeOf, inLab, type Lab } from './lab.ts'

const SEEDS = Array.from({ length: 40 }, (_, index) => index + 1)

function reboot(host: Host): void {
  host.cutPower()
  host.isOn = true
}

async function sync({ files }: Builtins, path: string): Promise<void> {
  await using file = await files.open(path)
  await file.sync()
}

/** What is left of the file `a` after a power cut, over many seeds. Equal letters in a row are given once. */
async function outcomesOf(before: (node: Builtins, host: Host) => Promise<unknown>): Promise<readonly string[]> {
  const outcomes = new Set<string>()
  const run = async ({ a, on }: Lab): Promise<string> => {
    await on(a, (node) => before(node, a))
    reboot(a)
    return on(a, ({ fs }) => (fs.existsSync('a') ? fs.readFileSync('a', 'latin1').replace(/(.)\1+/gs, '$1') : 'no file'))
  }
  for (const seed of SEEDS) outcomes.add(await inLab(run, seed))
  return [...outcomes].toSorted()
}

async function store(node: Builtins, text: string): Promise<void> {
  await node.files.writeFile('a', text, { flush: true })
  await sync(node, '.')
}

test('a power cut keeps what was synced with its directory', async () => {
  expect(await outcomesOf((node) => store(node, 'x'))).toEqual(['x'])
})

test('a power cut may take the name of a synced file, or the data of a synced name', async () => {
  expect(await outcomesOf(({ files }) => files.writeFile('a', 'x', { flush: true }))).toEqual(['no file', 'x'])
  expect(await outcomesOf((node) => node.files.writeFile('a', 'x').then(() => sync(node, '.')))).toEqual(['', '\0', 'x'])
})

test('a sync of a directory stores only its own names, and a move between two as a whole', async () => {
  const syncOther = async (node: Builtins, { disk }: Host): Promise<void> => {
    await node.files.writeFile('a', 'x', { flush: true })
    await sync(node, '/tmp')
    expect(disk.whyNotStored(`${HOME}/a`)).toBe(`the name of ${HOME}/a is not synced`)
  }
  const move = async (node: Builtins, { disk }: Host): Promise<void> => {
    await node.files.writeFile('/tmp/a', 'x', { flush: true })
    await node.files.rename('/tmp/a', 'a')
    await sync(node, '.')
    expect(disk.whyNotStored(`${HOME}/a`)).toBeUndefined()
  }
  expect(await outcomesOf(syncOther)).toEqual(['no file', 'x'])
  expect(await outcomesOf(move)).toEqual(['x'])
})

test('a power cut tears a write at its sectors, and a sync covers only what came before it', async () => {
  const overwrite = async (node: Builtins): Promise<void> => {
    await store(node, 'o'.repeat(1024))
    const file = await node.files.open('a', 'r+')
    const synced = file.sync()
    await node.delay(0)
    node.fs.writeSync(file.fd, 'n'.repeat(1024))
    await synced
  }
  expect(await outcomesOf(overwrite)).toEqual(['n', 'no', 'o', 'on'])
})

test('after a failed sync the next one succeeds, although only the cache has the data', async () => {
  const fail = async (node: Builtins, { disk }: Host): Promise<void> => {
    await store(node, 'o')
    disk.failingSyncs = 1
    expect(await codeOf(node.files.writeFile('a', 'n', { flag: 'r+', flush: true }))).toBe('EIO')
    await sync(node, 'a')
    expect(await node.files.readFile('a', 'utf8')).toBe('n')
    expect(disk.whyNotStored(`${HOME}/a`)).toBe(`the content of ${HOME}/a is not synced`)
  }
  expect(await outcomesOf(fail)).toEqual(['o'])
})

test('rot flips one bit for good', async () => {
  const rot = (node: Builtins, { disk }: Host): Promise<unknown> => store(node, '\x01').then(() => disk.rot(/\/a$/))
  const flipped = (await outcomesOf(rot)).map((text) => text.charCodeAt(0) ^ 1)
  expect(flipped.toSorted((one, other) => one - other)).toEqual([1, 2, 4, 8, 16, 32, 64, 128])
})

test('four syncs that hang take the whole pool, and a thread hangs between its write and what follows its sync', () =>
  inLab(({ a, on }) =>
    on(a, async (node) => {
      const done: string[] = []
      const source = `const fs = require('node:fs'), fd = fs.openSync('a', 'w'); fs.writeSync(fd, 'x'); fs.fsyncSync(fd); fs.renameSync('a', 'b')`
      const file = await node.files.open('.')
      a.disk.hangs = 'syncs'
      const waits = [
        once(new node.threads.Worker(source, { eval: true }), 'exit').then(() => done.push('thread')),
        ...[1, 2, 3, 4].map(() => file.sync()),
        file.stat().then(() => done.push('stat')),
      ]
      await node.delay(60_000)
      expect([done, node.fs.readFileSync('a', 'utf8')]).toEqual([[], 'x'])
      a.disk.resume()
      await Promise.all(waits)
      expect([node.fs.existsSync('a'), node.fs.readFileSync('b', 'utf8')]).toEqual([false, 'x'])
    }),
  ))

/** Connects a to b, and notes what each end gets, with the second. */
async function link({ a, b, simulation, start }: Lab) {
  const heard: string[] = []
  const listen = (name: string, socket: Socket): Socket => {
    const note = (what: unknown): unknown => heard.push(`${Math.floor(simulation.nowMs / 1000)} ${name} ${String(what)}`)
    return socket
      .on('data', (bytes) => note(bytes.length > 9 ? 'much' : bytes))
      .on('end', () => note('end'))
      .on('error', (error) => note(Object(error).code))
  }
  const ends = { a: start(a), b: start(b) }
  const sockets: Record<string, Socket> = {}
  await ends.b.run(({ net }) => void net.createServer((socket) => (sockets['b'] = listen('b', socket))).listen(7000))
  await ends.a.run(({ net }) => once((sockets['a'] = listen('a', net.connect({ host: b.address, port: 7000 }))), 'connect'))
  await simulation.sleep(1000 - simulation.nowMs)
  return { heard, ends, send: (from: 'a' | 'b', data: string | Buffer) => ends[from].run(() => sockets[from]?.write(data)) }
}

test('a link that is cut one way still delivers the other way, and TCP repeats ever later', () =>
  inLab(async (lab) => {
    const { heard, send } = await link(lab)
    const heal = lab.network.impair({ from: [lab.a], to: [lab.b], lossRatio: 1 })
    await Promise.all([send('a', '1'), send('b', '2'), lab.simulation.sleep(14_000)])
    heal()
    await lab.simulation.sleep(20_000)
    // The seventh repetition comes 0.2 s * (2^7 - 1) after the loss.
    expect(heard).toEqual(['1 a 2', '26 b 1'])
  }))

test('a slow link takes its delay and the time of the bytes', () =>
  inLab(async (lab) => {
    const { heard, send } = await link(lab)
    lab.network.impair({ from: [lab.a], to: [lab.b], delayMs: 2000, bytesPerSecond: 100_000 })
    await Promise.all([send('a', Buffer.alloc(550_000)), lab.simulation.sleep(20_000)])
    expect(heard.at(-1)).toBe('8 b much')
  }))

test('a kill ends connections at once, and a power cut only when the host is back or TCP gives up', async () => {
  const heardAfter = (fault: (lab: Lab, process: Process) => unknown): Promise<unknown> =>
    inLab(async (lab) => {
      const { ends, heard, send } = await link(lab)
      fault(lab, ends.b.process)
      await lab.simulation.sleep(5000)
      if (heard.length === 0) await Promise.all([send('a', 'x'), lab.simulation.sleep(2_000_000)])
      return heard
    })
  expect(await heardAfter((_, process) => process.signal('SIGKILL'))).toEqual(['1 a end'])
  expect(await heardAfter(({ b }) => reboot(b))).toEqual(['6 a ECONNRESET'])
  expect(await heardAfter(({ b }) => b.cutPower())).toEqual(['930 a ETIMEDOUT'])
})

test('a frozen process handles nothing until it is thawed', () =>
  inLab(async (lab) => {
    const { heard, send } = await link(lab)
    lab.b.isFrozen = true
    await Promise.all([send('a', 'x'), lab.simulation.sleep(5000)])
    lab.b.thaw()
    await lab.simulation.sleep(100)
    expect(heard).toEqual(['6 b x'])
  }))

test('threads share the cores of their host, with each other and with other programs', async () => {
  const tookMs = (processes: number, hogs: number): Promise<number> =>
    inLab(async ({ a, simulation, start }) => {
      const started = Array.from({ length: processes }, () => start(a))
      await simulation.sleep(60_000)
      a.hogs = hogs
      const work = async ({ timers }: Builtins): Promise<void> => {
        for (let left = 2000; left > 0; left--) await new Promise((resolve) => timers.setImmediate(resolve))
      }
      await Promise.all(started.map(({ run }) => run(work)))
      return simulation.nowMs - 60_000
    })
  const alone = await tookMs(1, 0)
  expect((await tookMs(2, 0)) / alone).toBeCloseTo(1, 1)
  expect((await tookMs(8, 0)) / alone).toBeCloseTo(4, 0)
  expect((await tookMs(1, 19)) / alone).toBeCloseTo(10, 0)
})

test.each([
  ['child_process.spawn', ({ require }) => (require('node:child_process')['spawn'] as () => void)()],
  ['fs.symlinkSync', ({ require }) => (require('node:fs')['symlinkSync'] as () => void)()],
  ['globalThis.fetch', (globals) => (globals['fetch'] as () => void)()],
] satisfies [string, (globals: Globals) => void][])('%s ends the run, even if its error is caught', async (name, use) => {
  const run = inLab(({ a, on }) => on(a, (_, { globals }) => codeOf(() => use(globals))))
  await expect(run).rejects.toThrow(`${name} is not simulated`)
})

test('a rejection that nobody handles ends the run', async () => {
  const run = inLab(({ a, on }) => on(a, ({ delay }) => (void Promise.reject(new Error('forgotten')), delay(10))))
  await expect(run).rejects.toThrow('a process on a has crashed: Error: forgotten')
})

test('a process ends with its exit code when nothing keeps it alive', () =>
  inLab(async ({ a, network, simulation }) => {
    const { exited } = new Process(network, a, {
      main({ globals }) {
        const timers = globals.require('node:timers') as Builtins['timers']
        timers.setInterval(() => 0, 100).unref()
        timers.setTimeout(() => Object.assign(globals['process'] as object, { exitCode: 3 }), 5000)
      },
    })
    expect([await exited, Math.floor(simulation.nowMs / 1000)]).toEqual([{ code: 3 }, 5])
  }))
