import { randomBytes } from 'node:crypto'
import { readdirSync } from 'node:fs'
import { setImmediate } from 'node:timers/promises'
import { describe, expect, test } from 'vitest'

interface Frame {
  readonly type: number
  readonly id: number
  readonly sequence: number
  readonly ack: number
  readonly body: Uint8Array
}

/** The part of `FrameStream` that does not depend on its carrier. */
export interface CarriedStream {
  readonly frames: AsyncIterable<readonly (Frame & { readonly intact: boolean })[]>
  readonly writable: boolean
  readonly receivedBytes: number
  write(frame: Frame): boolean
  drained(): Promise<void>
  close(): Promise<void>
  destroy(): void
}

/** Opens both ends of a stream with these limits. */
export type OpenCarriedPair = (limits: typeof LIMITS) => Promise<readonly [CarriedStream, CarriedStream]>

const TYPE = 4
/** The longest frame is longer than the buffers of any carrier. */
const BODY_BYTES_MAX = 5_000_000
const LIMITS: { readonly bodyBytesMax: ReadonlyMap<number, number>; readonly sendQueueBytes: number; readonly receiveQueueBytes: number } =
  {
    bodyBytesMax: new Map([[TYPE, BODY_BYTES_MAX]]),
    sendQueueBytes: 500_000,
    receiveQueueBytes: 500_000,
  }

const frameOf = (body: Uint8Array, sequence = 0): Frame => ({ type: TYPE, id: 0xfffffffe, sequence, ack: 11, body })

/** No stream is closed before all have their frames, because the end of the peer ends a stream's writing too. */
async function send(streams: readonly CarriedStream[], bodies: readonly Uint8Array[]): Promise<void> {
  const write = async (stream: CarriedStream): Promise<void> => {
    for (const [sequence, body] of bodies.entries()) if (!stream.write(frameOf(body, sequence))) await stream.drained()
  }
  await Promise.all(streams.map(write))
  await Promise.all(streams.map((stream) => stream.close()))
}

/** Reads a stream to its end, and checks that its frames are the first of `bodies`. */
async function receive(stream: CarriedStream, bodies: readonly Uint8Array[]): Promise<{ readonly count: number; readonly code: unknown }> {
  const frames = []
  let code: unknown
  try {
    for await (const batch of stream.frames) frames.push(...batch)
  } catch (error) {
    code = Object(error).code
  }
  for (const [at, { ack, body, id, intact, sequence }] of frames.entries()) {
    const isEqual = Buffer.compare(body, bodies[at] ?? Uint8Array.of(1)) === 0
    expect({ ack, id, intact, sequence, isEqual }).toEqual({ ack: 11, id: 0xfffffffe, intact: true, sequence: at, isEqual: true })
  }
  return { count: frames.length, code }
}

/** What every carrier of a stream promises. */
export function testCarrier(name: string, open: OpenCarriedPair): void {
  describe(`the carrier ${name}`, () => {
    test('delivers frames of any length whole and in order, in both directions at once', async () => {
      const [one, other] = await open(LIMITS)
      const bodies = [0, 1, 19, 65_535, 65_537, 0, BODY_BYTES_MAX, 3, 262_100, 262_144, 2 ** 21 - 44, 7].map((length) =>
        randomBytes(length),
      )
      const [there, back] = await Promise.all([receive(other, bodies), receive(one, bodies), send([one, other], bodies)])
      expect([there, back]).toEqual([0, 1].map(() => ({ count: bodies.length, code: undefined })))
    })

    test('misses no wake-up when each end waits for the other', async () => {
      const [one, other] = await open(LIMITS)
      const rounds = 300
      const echo = async (stream: CarriedStream): Promise<number> => {
        let last = 0
        for await (const batch of stream.frames) {
          last = batch.at(-1)?.sequence ?? last
          if (last < rounds) stream.write(frameOf(new Uint8Array(last % 50 === 0 ? 100_000 : 8), last + 1))
          else void stream.close()
        }
        return last
      }
      one.write(frameOf(new Uint8Array(8), 1))
      expect(await Promise.all([echo(one), echo(other)])).toEqual([rounds, rounds - 1])
    })

    test('holds the sender back while nobody reads, and loses nothing', async () => {
      const [one, other] = await open(LIMITS)
      const body = randomBytes(250_000)
      const bodies = Array.from({ length: 100 }, () => body)
      const sending = Promise.all([receive(one, []), send([one], bodies)])
      while (other.receivedBytes < LIMITS.receiveQueueBytes) await setImmediate()
      for (let turns = 0; turns < 300; turns += 1) await setImmediate()
      expect(other.receivedBytes).toBeLessThan(LIMITS.receiveQueueBytes + body.length + 2 * 65_536 + 1000)
      expect(one.writable).toBe(false)
      expect(await receive(other, bodies)).toEqual({ count: bodies.length, code: undefined })
      await sending
    })

    test('ends when the peer is destroyed, and hands over no half of a frame', async () => {
      const [one, other] = await open(LIMITS)
      const body = randomBytes(2_000_000)
      const bodies = Array.from({ length: 40 }, () => body)
      for (const [sequence, each] of bodies.entries()) one.write(frameOf(each, sequence))
      while (other.receivedBytes === 0) await setImmediate()
      one.destroy()
      const { code, count } = await receive(other, bodies)
      expect([undefined, 'ERR_NATIVE_PEER_LOST']).toContain(code)
      expect(count).toBeLessThan(bodies.length)
      expect([one.write(frameOf(body)), other.writable]).toEqual([false, false])
      await Promise.all([one.drained(), one.close(), other.drained(), other.close()])
    })

    test('refuses a frame past its limit', async () => {
      const [one, other] = await open(LIMITS)
      one.write(frameOf(new Uint8Array(BODY_BYTES_MAX + 1)))
      expect(await receive(other, [])).toEqual({ count: 0, code: 'ERR_NATIVE_TOO_LARGE' })
      one.destroy()
    })

    test.runIf(process.platform === 'linux')('leaves no descriptor open', async () => {
      const descriptors = (): number => readdirSync('/proc/self/fd').length
      const before = descriptors()
      for (let round = 0; round < 10; round += 1) for (const stream of await open(LIMITS)) stream.destroy()
      await expect.poll(descriptors, { timeout: 10_000 }).toBeLessThanOrEqual(before + 1)
    })
  })
}
