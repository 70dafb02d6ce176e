import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { EMPTY, FRAME } from '../protocol/frame.ts'
import { ControlQueue } from './control-queue.ts'

describe('the control queue', () => {
  test('delivers each frame once and in order, even if streams are lost', async () => {
    await fc.assert(
      fc.property(fc.array(fc.constantFrom('push', 'write', 'deliver', 'die', 'ack'), { maxLength: 200 }), (steps) => {
        const sender = new ControlQueue(1_000_000)
        const receiver = new ControlQueue(1_000_000)
        const inFlight: { sequence: number; id: number }[] = []
        const got: number[] = []
        let pushed = 0
        const write = (): boolean => {
          const frame = sender.next(0)
          if (frame) inFlight.push({ sequence: frame.sequence, id: frame.id })
          return frame !== undefined
        }
        const deliver = (): void => {
          const frame = inFlight.shift()
          if (frame && receiver.admit(frame.sequence)) got.push(frame.id)
        }
        for (const step of steps) {
          if (step === 'push') sender.push(FRAME.message, pushed++, EMPTY)
          else if (step === 'write') write()
          else if (step === 'deliver') deliver()
          else if (step === 'ack') sender.acknowledge(receiver.acknowledgement())
          else {
            inFlight.length = 0
            sender.retransmit()
          }
        }
        while (write()) continue
        while (inFlight.length > 0) deliver()
        expect(got).toEqual(Array.from({ length: pushed }, (_, n) => n))
        sender.acknowledge(receiver.acknowledgement())
        expect(sender.heldBytes).toBe(0)
      }),
      { numRuns: 200 },
    )
  })

  test('accepts frames up to its limit, drops expired ones, and refuses a missing number', () => {
    const queue = new ControlQueue(300)
    expect(queue.hasRoom(172)).toBe(true)
    expect(queue.hasRoom(173)).toBe(false)
    queue.push(FRAME.message, 1, EMPTY, 10)
    queue.push(FRAME.message, 2, EMPTY)
    expect(queue.next(10)).toMatchObject({ id: 2, sequence: 1 })
    expect(queue.next(10)).toBeUndefined()
    expect(() => queue.admit(2)).toThrow(expect.objectContaining({ code: 'ERR_AMST_PROTOCOL' }))
  })
})
