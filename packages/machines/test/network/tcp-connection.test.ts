import { createCipheriv } from 'node:crypto'
import type { Socket } from 'node:net'
import { Duplex } from 'node:stream'
import { ManualClock, SeededRandom, settled, shareOf } from '@dwcp/sim'
import { describe, expect, test } from 'vitest'
import { ACK, FIN, NO_DATA, RST, type Segment, SYN } from '../../src/network/packets.ts'
import { TcpConnection } from '../../src/network/tcp-connection.ts'
import { GuestStack, type StackOptions, segmentIn } from './guest-stack.ts'

const MIB = 1 << 20
const STEP_MS = 50
const NOISE = createCipheriv('aes-128-ctr', Buffer.alloc(16), Buffer.alloc(16)).update(Buffer.alloc(4 * MIB))

/** A client's socket without a kernel, whose buffers would make no two runs alike. */
class ClientSocket extends Duplex {
  readonly got: Buffer[] = []
  /** What the client sees last. Closing a socket looks like the end of the data. */
  ending: 'end' | 'reset' | undefined
  isReading = true
  keepAliveMs: number | undefined
  #waiting: (() => void) | undefined

  override _read(): void {}

  override _write(bytes: Buffer, _: unknown, done: () => void): void {
    this.#waiting = () => {
      this.got.push(bytes)
      done()
    }
    if (this.isReading) this.readOn()
  }

  override _final(done: () => void): void {
    this.ending ??= 'end'
    done()
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.ending ??= 'end'
    done(error)
  }

  readOn(): void {
    const waiting = this.#waiting
    this.isReading = true
    this.#waiting = undefined
    waiting?.()
  }

  setKeepAlive(_: boolean, idleMs: number): void {
    this.keepAliveMs = idleMs
  }

  resetAndDestroy(): void {
    this.ending ??= 'reset'
    this.destroy()
  }

  send(bytes: Buffer): void {
    for (let at = 0; at < bytes.length; at += 60_000) this.push(bytes.subarray(at, at + 60_000))
  }
}

interface Plan extends Partial<StackOptions> {
  readonly ownSyn?: number
  readonly isFromGuest?: boolean
  /** Gives the number of steps after which each copy of a segment arrives. */
  readonly delays?: () => readonly number[]
}

function connect({ delays = () => [0], isFromGuest = false, ownSyn = 5, ...options }: Plan = {}) {
  const clock = new ManualClock()
  const client = new ClientSocket()
  const state = { isOver: false, isCut: false, step: 0 }
  const due = new Map<number, (() => void)[]>()
  const sent: Segment[] = []
  const carry = (arrive: () => void): void => {
    for (const steps of state.isCut ? [] : delays()) due.set(state.step + 1 + steps, [...(due.get(state.step + 1 + steps) ?? []), arrive])
  }
  const stack = { syn: 1000, mss: 8960, scale: 7, bufferBytes: 256 << 10, ...options }
  const guest = new GuestStack(stack, (segment) => carry(() => state.isOver || node.receive(segment)))
  const send = (frames: readonly Buffer[]): void => {
    for (const segment of frames.map(segmentIn)) {
      sent.push(segment)
      carry(() => guest.receive(segment))
    }
  }
  const flow = { address: 1, port: 2, guestPort: 3 }
  const parts = { socket: client as unknown as Socket, flow, ownSyn, clock, send, onEnd: () => void (state.isOver = true) }
  const syn = { seq: stack.syn, ack: 0, flags: SYN, window: 1000, mss: stack.mss, scale: stack.scale, data: NO_DATA }
  const node = new TcpConnection(parts, isFromGuest ? syn : undefined)
  const step = async (ms = STEP_MS): Promise<void> => {
    await settled()
    clock.pass(ms)
    for (const arrive of due.get(++state.step) ?? []) arrive()
    due.delete(state.step)
    if (state.step % 10 === 0) guest.repeat()
    if (!state.isOver) node.tick(clock.monotonicMs())
  }
  const steps = async (count: number, ms?: number): Promise<void> => {
    for (let done = 0; done < count; done++) await step(ms)
  }
  const until = async (isReached: () => boolean): Promise<void> => {
    for (let count = 0; !isReached(); count++) await (count < 20_000 ? step() : expect.fail('the connection stands still'))
  }
  /** Both sides end what they send, and must then have all bytes of the other, and a clean end. */
  const finish = async (toGuest: Buffer): Promise<void> => {
    client.push(null)
    guest.isClosing = true
    await until(() => state.isOver && (guest.hasEnded || guest.isReset))
    expect([guest.input.equals(toGuest), Buffer.concat(client.got).equals(guest.output)]).toEqual([true, true])
    expect([client.ending, guest.hasEnded, guest.isReset]).toEqual(['end', true, false])
  }
  return { client, guest, node, state, sent, steps, until, finish }
}

describe('a connection', () => {
  const WEATHERS: Record<string, (random: SeededRandom) => readonly number[]> = {
    'a sound link': () => [0],
    loss: (random) => (random.chance(0.15) ? [] : [0]),
    reordering: (random) => [random.below(4)],
    duplicates: (random) => (random.chance(0.3) ? [0, 0, random.below(30)] : [0]),
    'all of these': (random) => Array.from({ length: random.pick([0, 1, 1, 1, 2]) ?? 1 }, () => random.below(random.chance(0.05) ? 40 : 3)),
  }
  const SEEDS = Array.from({ length: 200 }, (_, seed) => seed)

  test('has its socket send keep-alives once the guest does, and as often', async () => {
    const { client, guest, node, steps } = connect({ isFromGuest: true })
    guest.output = Buffer.from('query')
    await steps(400)
    expect([Buffer.concat(client.got).toString(), client.keepAliveMs]).toEqual(['query', undefined])
    node.receive({ seq: 1005, ack: 6, flags: ACK, window: 1000, data: NO_DATA })
    expect(Math.round((client.keepAliveMs ?? 0) / 1000)).toBe(20)
  })

  test.each(Object.entries(WEATHERS))(
    'carries both directions unchanged through %s, also where sequence numbers wrap',
    async (name, weather) => {
      for (const seed of shareOf(name, SEEDS, 5)) {
        const random = new SeededRandom(seed)
        const mss = random.pick([100, 536, 1460, 8960]) ?? 0
        const bytes = (): Buffer => NOISE.subarray(random.below(MIB)).subarray(0, random.pick([0, 1, mss, 40 * mss, 40 * mss + 1]))
        const nearWrap = (): number => (random.pick([2 ** 31, 2 ** 32]) ?? 0) - 1 - random.below(random.pick([1, 20 * mss]) ?? 0)
        const { client, finish, guest } = connect({
          mss,
          syn: nearWrap(),
          ownSyn: nearWrap(),
          scale: random.pick([undefined, 0, 3]),
          bufferBytes: mss * (1 + random.below(30)),
          isFromGuest: random.chance(0.5),
          delays: () => weather(random),
        })
        const toGuest = bytes()
        client.send(toGuest)
        guest.output = bytes()
        await finish(toGuest).catch((cause) => Promise.reject(new Error(`seed ${seed} fails`, { cause })))
      }
    },
  )

  test('repairs one lost segment without waiting for its timer', async () => {
    let count = 0
    const { client, guest, steps } = connect({ delays: () => (++count === 5 ? [] : [0]) })
    await steps(3, 1)
    client.send(NOISE.subarray(0, 80_000))
    await steps(5, 1)
    expect([count > 5, guest.input.length]).toEqual([true, 80_000])
  })

  test('stops reading its client while the guest does not read, and notices a window that opens without a word', async () => {
    const { client, finish, guest, steps } = connect()
    guest.isReading = false
    client.send(NOISE)
    await steps(400, 5_000)
    expect(guest.input.length).toBeLessThanOrEqual(256 << 10)
    expect(client.readableLength).toBeGreaterThan(2.5 * MIB)
    guest.isReading = true
    await finish(NOISE)
  })

  test('closes its window while its client does not read', async () => {
    const { client, finish, guest, sent, steps } = connect()
    client.isReading = false
    guest.output = NOISE
    await steps(400, 5_000)
    expect([guest.ackedBytes, client.writableLength, sent.at(-1)?.window]).toEqual([MIB, MIB, 0])
    client.readOn()
    await finish(NO_DATA)
  })

  test('goes on in one direction when the client has ended the other', async () => {
    const { client, guest, state, steps, until } = connect()
    client.push(null)
    await until(() => guest.hasEnded)
    await steps(100, 60_000)
    guest.output = NOISE.subarray(0, 50_000)
    guest.isClosing = true
    await until(() => state.isOver)
    expect([Buffer.concat(client.got).equals(guest.output), client.ending]).toEqual([true, 'end'])
  })

  test('goes on in one direction when the guest has ended the other', async () => {
    const { client, finish, guest, steps, until } = connect()
    guest.isClosing = true
    await until(() => client.ending === 'end')
    await steps(100, 60_000)
    client.send(NOISE.subarray(0, 50_000))
    await finish(NOISE.subarray(0, 50_000))
  })

  test('passes a reset on, in either direction', async () => {
    const one = connect()
    const other = connect()
    for (const { steps } of [one, other]) await steps(4)
    one.guest.reset()
    other.client.destroy(new Error('ECONNRESET'))
    for (const { steps } of [one, other]) await steps(2)
    expect([one.client.ending, one.state.isOver, other.guest.isReset, other.state.isOver]).toEqual(['reset', true, true, true])
  })

  describe('whose guest has sent all and ended, while its client is slow,', () => {
    const slowClient = async () => {
      const parts = connect()
      parts.client.isReading = false
      Object.assign(parts.guest, { output: NOISE.subarray(0, 100_000), isClosing: true })
      await parts.until(() => parts.guest.ackedBytes > 100_000)
      return parts
    }

    test('delivers the rest although the guest has forgotten the connection', async () => {
      const { client, guest, state, steps } = await slowClient()
      guest.reset()
      await steps(2)
      client.readOn()
      await steps(2)
      expect([Buffer.concat(client.got).length, client.ending]).toEqual([100_000, 'end'])
      guest.reset()
      await steps(2)
      expect(state.isOver).toBe(true)
    })

    test('never lets a part look like the whole when it is ended', async () => {
      const { client, node } = await slowClient()
      node.reset()
      expect(client.ending).toBe('reset')
    })

    test('counts as open until the client has all', async () => {
      const { client, guest, state, steps, until } = await slowClient()
      client.push(null)
      await until(() => guest.isDone)
      await steps(3)
      expect(state.isOver).toBe(false)
      client.readOn()
      await steps(2)
      expect([state.isOver, Buffer.concat(client.got).length]).toEqual([true, 100_000])
    })
  })

  test.each([
    ['boots', 0, 60],
    ['is paused', 4, 15 * 60],
  ])('waits for a guest that %s, but not for ever', async (_, before, seconds) => {
    const patient = connect()
    const late = connect()
    for (const { client, state, steps } of [patient, late]) {
      await steps(before)
      state.isCut = true
      client.send(NOISE.subarray(0, 100))
      await steps(59, (seconds * 1000) / 60)
    }
    patient.state.isCut = false
    await patient.steps(20, 0)
    patient.node.poke()
    await patient.finish(NOISE.subarray(0, 100))
    await late.steps(2, (seconds * 1000) / 60)
    expect([late.client.ending, late.state.isOver]).toEqual(['reset', true])
  })

  test('holds a bounded amount and delivers nothing out of place, whatever segments a guest makes up', async () => {
    for (const seed of shareOf('made up', SEEDS, 4)) {
      const random = new SeededRandom(seed)
      const { client, node, state, steps } = connect()
      client.isReading = seed % 2 === 0
      client.send(NOISE.subarray(0, 100_000))
      await steps(3)
      state.isCut = true
      await steps(1)
      node.receive({ seq: 1001, ack: 6, flags: ACK, window: 0, data: NOISE.subarray(0, 1) })
      for (let count = 0; count < 500; count++) {
        const at = random.below(random.pick([count + 1, count * 2000 + 1, 3 * MIB]) ?? 0)
        const ack = random.chance(0.2) ? random.uint32() : random.below(110_000)
        const flags = (random.below(256) | (random.chance(0.9) ? ACK : 0)) & ~RST & ~(count < 480 ? FIN : 0)
        node.receive({
          seq: 1001 + at,
          ack,
          flags,
          window: random.below(3) * random.below(32768),
          data: NOISE.subarray(at, at + random.below(60_000)),
        })
        if (count % 50 === 0) await steps(1)
        expect(client.writableLength).toBeLessThanOrEqual(MIB)
      }
      client.readOn()
      await steps(1)
      const got = Buffer.concat(client.got)
      expect([got.length > 0, got.equals(NOISE.subarray(0, got.length))], `seed ${seed}`).toEqual([true, true])
    }
  })
})
