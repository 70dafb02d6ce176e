import { Readable } from 'node:stream'
import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { frameHeader, readFrames } from './state-framing.ts'

const framed = (frame: Uint8Array): Uint8Array => Buffer.concat([frameHeader(frame), frame])

async function* pieces(bytes: Uint8Array, cuts: readonly number[]): AsyncGenerator<Uint8Array> {
  let at = 0
  for (const cut of cuts) {
    yield bytes.subarray(at, at + cut)
    at = Math.min(bytes.length, at + cut)
  }
  yield bytes.subarray(at)
}

async function collect(stream: AsyncIterable<Uint8Array>): Promise<Uint8Array[]> {
  const all: Uint8Array[] = []
  for await (const each of stream) all.push(Uint8Array.from(each))
  return all
}

describe('the state stream', () => {
  test('needs a piece no more once it has said that it is copied', async () => {
    const frame = Uint8Array.from({ length: 30 }, (_, index) => index)
    const parts = [frameHeader(frame), frame.slice(0, 20), frame.slice(20), frameHeader(frame), frame.slice()]
    const detach = ({ buffer }: Uint8Array): void => void structuredClone(buffer, { transfer: [buffer as ArrayBuffer] })
    const frames = await collect(readFrames(Readable.from(parts), 50, 50, detach))
    expect(frames.map((each) => [...each])).toEqual([[...frame], [...frame]])
    expect(parts.map(({ length }) => length)).toEqual([4, 0, 0, 4, 30])
  })

  test('gives back the frames, however the stream was cut', () =>
    fc.assert(
      fc.property(fc.array(fc.uint8Array({ maxLength: 50 })), fc.array(fc.nat(20)), async (frames, cuts) => {
        expect(await collect(readFrames(pieces(Buffer.concat(frames.map(framed)), cuts), 50))).toEqual(frames)
      }),
    ))

  test('refuses a frame past the limit before it holds it, and takes one at the limit', async () => {
    expect(await collect(readFrames(pieces(framed(new Uint8Array(50)), []), 50))).toHaveLength(1)
    await expect(collect(readFrames(pieces(framed(new Uint8Array(51)).subarray(0, 4), []), 50))).rejects.toMatchObject({
      code: 'ERR_MIGRATION_PROTOCOL',
    })
  })

  test('notices a stream that ends inside a frame, wherever', async () => {
    const whole = Buffer.concat([framed(Uint8Array.of(1, 2, 3)), framed(Uint8Array.of(4))])
    for (let length = 1; length < whole.length; length++) {
      if (length === 7) continue
      await expect(collect(readFrames(pieces(whole.subarray(0, length), []), 50))).rejects.toMatchObject({ code: 'ERR_MIGRATION_PROTOCOL' })
    }
  })
})
