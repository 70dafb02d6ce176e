// In the place of QEMU's filters, the test holds the other ends of the cable.
import { EventEmitter } from 'node:events'
import { setImmediate as turn } from 'node:timers/promises'
import { afterEach, expect, test, vi } from 'vitest'
import { BridgeCable, type BridgeEnds } from '../../src/network/bridge-cable.ts'
import { readFrames } from '../../src/network/bridge-filters.ts'

const HEADER_BYTES = 12
afterEach(() => void vi.useRealTimers())

/** The first byte of `text` stands for that of the destination, which is odd in a broadcast. */
const frameOf = (text: string) => ({ bytes: Buffer.concat([Buffer.alloc(HEADER_BYTES), Buffer.from(text)]), headerBytes: HEADER_BYTES })

async function plug() {
  const seen = { lan: [] as string[], guest: '', passed: '', isDiverted: true }
  const questions: PromiseWithResolvers<void>[] = []
  const textOf = (frames: readonly Buffer[]): string =>
    Buffer.concat(frames)
      .toString()
      .replaceAll(/[^a-z]/g, '')
  let hear!: Parameters<BridgeEnds['attach']>[0]
  const cable = new BridgeCable({
    takeOverMs: 3000,
    ended: new AbortController().signal,
    async attach(listeners) {
      hear = listeners
      return {
        toLan: (bytes) => void seen.lan.push(bytes.toString('latin1', HEADER_BYTES)),
        toGuest: (frames) => void (seen.guest += textOf(frames)),
        divert: (isDiverted) => void (seen.isDiverted = isDiverted),
      }
    },
    passing: () => (frames) => void (seen.passed += textOf(frames)),
    onUnplug: () => undefined,
  })
  cable.gate = () => questions[questions.push(Promise.withResolvers()) - 1]?.promise
  const answer = (): Promise<void> => turn(questions.shift()?.resolve())
  await cable.attached
  return { cable, seen, questions, answer, hear, send: (...texts: string[]) => hear.fromGuest(texts.map(frameOf)) }
}

test('a frame goes out only on an answer to a question that was asked after it, and not before the guest belongs here', async () => {
  const { answer, cable, questions, seen, send } = await plug()
  send('one')
  expect(questions).toEqual([])
  await cable.open()
  send('two', 'three')
  expect(seen.lan).toEqual([])
  await answer()
  expect(seen.lan).toEqual(['one'])
  await answer()
  expect(seen.lan).toEqual(['one', 'two', 'three'])
})

test.each(['performance', 'Date'] as const)(
  'an answer that a failover may have followed by the clock %s lets nothing out',
  async (clock) => {
    vi.useFakeTimers({ toFake: [clock] })
    const { answer, cable, seen, send } = await plug()
    await cable.open()
    send('late')
    vi.advanceTimersByTime(2750)
    await answer()
    expect(seen.lan).toEqual([])
    vi.advanceTimersByTime(2749)
    await answer()
    expect(seen.lan).toEqual(['late'])
  },
)

test('frames are dropped by a gate that closes, by a cable that is unplugged, and beyond 4 MiB', async () => {
  const { answer, cable, questions, seen, send } = await plug()
  await cable.open()
  send('refused')
  await turn(questions.shift()?.reject(new Error('closed')))
  send(...Array.from({ length: 200 }, () => 'x'.repeat(65_536 - 128 - HEADER_BYTES)))
  await answer()
  expect(seen.lan).toHaveLength(64)
  send('unplugged')
  cable.unplug('moved')
  await answer()
  expect(seen.lan).toHaveLength(64)
})

test("QEMU's announcement gets a header, and stays behind once the guest has stopped", async () => {
  const { answer, cable, hear, seen } = await plug()
  const announce = (): void => hear.fromGuest([{ bytes: Buffer.from('\xffhere', 'latin1'), headerBytes: HEADER_BYTES }])
  await cable.open()
  announce()
  await answer()
  cable.hold()
  announce()
  await answer()
  expect(seen.lan).toEqual(['\xffhere'])
})

test('the frames of a pause reach the guest once, wherever it runs next', async () => {
  const [source, target] = await Promise.all([plug(), plug()])
  await source.cable.open()
  source.cable.hold()
  source.hear.fromLan([frameOf('b'), frameOf('c')])
  expect(source.seen).toMatchObject({ isDiverted: true, guest: '', passed: 'bc' })
  await source.cable.open()
  expect(source.seen).toMatchObject({ isDiverted: false, guest: 'bc' })

  source.cable.hold()
  source.cable.unplug('moved')
  source.hear.fromLan([frameOf('d'), frameOf('e')])
  expect(source.seen).toMatchObject({ guest: 'bc', passed: 'bcd' })
  target.hear.fromLan([frameOf('c')])
  target.cable.deliver([Buffer.from('d')])
  expect(target.seen.guest).toBe('')
  await target.cable.open()
  expect(target.seen).toMatchObject({ isDiverted: false, guest: 'd' })
})

test.each([1, 7, 4096, 1 << 20])("QEMU's frames are found in reads of %i bytes, without one that is too long", (readBytes) => {
  const texts = ['a', 'b'.repeat(68 << 10), 'c'.repeat((68 << 10) + 1), 'd']
  const stream = Buffer.concat(texts.flatMap((text) => [Buffer.from(Uint32Array.of(text.length, 12).buffer).swap32(), Buffer.from(text)]))
  const socket = new EventEmitter()
  const heard: string[] = []
  readFrames(socket as never, (frames) => heard.push(...frames.map(({ bytes }) => String(bytes))))
  for (let at = 0; at < stream.length; at += readBytes) socket.emit('data', stream.subarray(at, at + readBytes))
  expect(heard).toEqual(texts.toSpliced(2, 1))
})
