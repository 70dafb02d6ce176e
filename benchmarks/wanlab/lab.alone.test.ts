import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { describe, expect, test } from 'vitest'
import { labObstacle } from './host.ts'
import { openWanLab, type WanLab } from './lab.ts'
import { emulatorWords } from './settings.ts'

const probe = fileURLToPath(new URL('../dist/wanlab/probe.js', import.meta.url))
const command = fileURLToPath(new URL('./wanlab', import.meta.url))
const obstacle = await labObstacle()
if (obstacle !== undefined) console.warn(`\nWAN LAB NOT TESTED: ${obstacle.message}\n`)

// In CI these tests must not be skipped: a lab that cannot start fails them.
describe.skipIf(obstacle !== undefined && process.env['CI'] !== 'true')('the WAN lab', () => {
  test('has the round trip time it was given, within 2 ms, also after a change', async () => {
    await using lab = await openWanLab({ rttMs: 40 })
    await listening(lab.spawn('b', [process.execPath, probe, 'echo', '9000']))
    for (const rttMs of [40, 100, 4]) {
      await lab.set({ rttMs })
      await expectRoundTrip(lab, lab.address('b'), rttMs)
    }
  })

  test('delivers the rate it was given, within 10 %, and drops the rest at its queue', async () => {
    await using lab = await openWanLab({ rttMs: 10, rateBitsPerSecond: 20e6, queueMs: 40 })
    const got = await flood(lab, 1500, 2_500, 2)
    expect(Math.abs((got.bytes * 8) / got.seconds / 20e6 - 1)).toBeLessThan(0.1)
    expect((await lab.stats()).ab.droppedByQueue).toBeGreaterThan(0)
  })

  test('loses the share it was told to lose, singly and in bursts', async () => {
    await using lab = await openWanLab({ rttMs: 2, lossRatio: 0.05 })
    for (const settings of [{ lossRatio: 0.05 }, { lossRatio: 0, burstLoss: { lossRatio: 0.05, meanPackets: 5 } }]) {
      await lab.set(settings)
      await lab.resetStats()
      await flood(lab, 300, 5_000, 2)
      const { ab } = await lab.stats()
      // With 10,000 packets at 5 % this is four standard deviations. Bursts of 5 vary more.
      expect(Math.abs(ab.droppedByLoss / ab.inPackets - 0.05)).toBeLessThan('burstLoss' in settings ? 0.03 : 0.009)
    }
  })

  test('carries a TCP stream whose bytes arrive as they were sent', async () => {
    await using lab = await openWanLab({ rttMs: 10, rateBitsPerSecond: 200e6, queueMs: 50, lossRatio: 0.001 })
    const receive = `require('net').createServer(s=>{const h=require('crypto').createHash('sha256');s.on('data',d=>h.update(d)).on('end',()=>{console.log(h.digest('hex'));process.exit()})}).listen(9100,()=>console.log('ready'))`
    const send = `const b=require('crypto').createHash('shake256',{outputLength:4e6}).update('x').digest();console.log(require('crypto').createHash('sha256').update(b).digest('hex'));require('net').connect(9100,'${lab.address('b')}').end(b)`
    const server = lab.spawn('b', [process.execPath, '-e', receive])
    const lines = await listening(server)
    const { stdout } = await lab.exec('a', [process.execPath, '-e', send])
    expect((await lines.next()).value).toBe(stdout.trim())
  })

  test('has a second path with a link of its own', async () => {
    await using lab = await openWanLab({ rttMs: 80 })
    await lab.addPath(1, { rttMs: 10 })
    await listening(lab.spawn('b', [process.execPath, probe, 'echo', '9000']))
    await expectRoundTrip(lab, lab.address('b', 1), 10)
  })

  test('coexists with others and leaves no namespace, process or folder behind', async () => {
    const first = await openWanLab({ rttMs: 2 })
    const second = await openWanLab({ rttMs: 2 })
    expect(first.prefix).not.toBe(second.prefix)
    const left = second.spawn('a', ['sleep', '1000'])
    await once(left, 'spawn')
    await second.close()
    await second.close()
    if (left.exitCode === null && left.signalCode === null) await once(left, 'exit')
    expect(namespaces()).not.toContain(second.namespace('a'))
    expect(namespaces()).toContain(first.namespace('a'))
    expect(() => second.command('a', ['true'])).toThrow(expect.objectContaining({ code: 'ERR_WANLAB_CLOSED' }))
    await first.close()
    expect(namespaces()).not.toContain(first.namespace('b'))
  })

  test.each(['SIGINT', 'SIGTERM'] as const)('is removed when its process is ended by %s', async (signal) => {
    const owner = ownerOfLab()
    const prefix = String((await (await linesOf(owner)).next()).value)
    expect(namespaces()).toContain(`${prefix}a`)
    owner.kill(signal)
    const [, endedBy] = await once(owner, 'exit')
    expect(endedBy).toBe(signal)
    expect(namespaces()).not.toContain(`${prefix}a`)
  })

  test('is swept by the next lab when its process was killed before it could clean up', async () => {
    const owner = ownerOfLab()
    const prefix = String((await (await linesOf(owner)).next()).value)
    owner.kill('SIGKILL')
    await once(owner, 'exit')
    await using lab = await openWanLab()
    expect(namespaces()).toContain(lab.namespace('a'))
    expect(namespaces()).not.toContain(`${prefix}a`)
  })

  test('says what a command inside printed when it fails', async () => {
    await using lab = await openWanLab()
    await expect(lab.exec('a', ['sh', '-c', 'echo broken >&2; exit 3'])).rejects.toMatchObject({
      code: 'ERR_WANLAB_EXEC',
      message: expect.stringContaining('3: broken'),
    })
    await expect(lab.exec('a', ['sleep', '1000'], { signal: AbortSignal.abort(new Error('enough')) })).rejects.toThrow('enough')
  })

  test('refuses a prefix that is in use and leaves that lab alone', async () => {
    await using lab = await openWanLab()
    await expect(openWanLab({ prefix: lab.prefix })).rejects.toMatchObject({ code: 'ERR_WANLAB_EXISTS' })
    expect((await lab.exec('a', ['echo', 'here'])).stdout).toBe('here\n')
  })

  test('is driven from the shell by up, set, stats, exec and down', () => {
    const env = { ...process.env, WL: 'wtst', WLNET: '10.99' }
    const wanlab = (...args: string[]): string => execFileSync(command, args, { env, encoding: 'utf8', stdio: ['ignore', 'pipe', 'pipe'] })
    try {
      wanlab('up', 'rtt=4ms', 'rate=100m')
      wanlab('set', 'ab.loss=1%')
      expect(wanlab('exec', 'b', 'ip', '-4', 'addr', 'show', 'wan0')).toContain('10.99.0.2/24')
      expect(JSON.parse(wanlab('stats'))).toHaveProperty('ab.out_bytes')
      expect(() => wanlab('set', 'speed=9')).toThrow('ERR_WANLAB_SETTING')
      expect(() => wanlab('up')).toThrow('ERR_WANLAB_EXISTS')
    } finally {
      wanlab('down')
    }
    expect(namespaces()).not.toContain('wtsta')
  })
})

describe('the settings of a link', () => {
  test('become the words of the emulator', () => {
    expect(emulatorWords({ rttMs: 100, rateBitsPerSecond: 500e6, queueMs: 50, ab: { lossRatio: 0.01 } })).toEqual([
      'delay=50ms',
      'rate=500000000',
      'queue=50ms',
      'ab.loss=0.01',
    ])
  })

  test('are refused when unknown, contradictory or out of range', () => {
    // @ts-expect-error an unknown key
    expect(() => emulatorWords({ speed: 3 })).toThrow(TypeError)
    expect(() => emulatorWords({ rttMs: 1, delayMs: 1 })).toThrow(TypeError)
    expect(() => emulatorWords({ lossRatio: 1 })).toThrow(RangeError)
    expect(() => emulatorWords({ rateBitsPerSecond: Number.NaN })).toThrow(RangeError)
    expect(() => emulatorWords({ burstLoss: { lossRatio: 0.1, meanPackets: 0 } })).toThrow(RangeError)
  })
})

function namespaces(): string[] {
  return execFileSync('ip', ['netns', 'list'], { encoding: 'utf8' })
    .split('\n')
    .map((line) => line.split(' ')[0] ?? '')
}

async function linesOf(child: ChildProcess): Promise<AsyncIterator<string>> {
  if (child.stdout === null) throw new TypeError('no stdout')
  return createInterface({ input: child.stdout })[Symbol.asyncIterator]()
}

async function listening(child: ChildProcess): Promise<AsyncIterator<string>> {
  const lines = await linesOf(child)
  expect((await lines.next()).value).toBe('ready')
  return lines
}

/** The shortest round trip of all counts, because a busy host adds time to the others, at times for seconds on end. */
async function expectRoundTrip(lab: WanLab, address: string, rttMs: number): Promise<void> {
  let leastMs = Number.POSITIVE_INFINITY
  const errorMs = async (): Promise<number> => {
    const { stdout } = await lab.exec('a', [process.execPath, probe, 'rtt', address, '9000', '15'])
    leastMs = Math.min(leastMs, ...JSON.parse(stdout))
    return Math.abs(leastMs - rttMs)
  }
  await expect.poll(errorMs, { timeout: 15_000, message: `the error of a round trip of ${rttMs} ms` }).toBeLessThan(2)
}

async function flood(lab: WanLab, bytes: number, perSecond: number, seconds: number): Promise<{ bytes: number; seconds: number }> {
  const lines = await listening(lab.spawn('b', [process.execPath, probe, 'sink', '9001', '500']))
  await lab.exec('a', [process.execPath, probe, 'flood', lab.address('b'), '9001', String(bytes), String(perSecond), String(seconds)])
  return JSON.parse(String((await lines.next()).value))
}

function ownerOfLab(): ChildProcess {
  const lab = new URL('../dist/wanlab/lab.js', import.meta.url).href
  const script = `const { openWanLab } = await import('${lab}'); console.log((await openWanLab()).prefix); setInterval(() => {}, 1e6)`
  return spawn(process.execPath, ['--input-type=module', '-e', script], { stdio: ['ignore', 'pipe', 'inherit'] })
}
