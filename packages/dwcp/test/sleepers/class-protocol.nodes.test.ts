import { type ClassLab, classCompliance } from '@dwcp/compliance'
import { encodeEnv } from '@dwcp/program/internal/wire'
import { Engine } from '../../src/testing/engine.ts'
import { buildRoom, SHARED_HEAP } from './builds.ts'

const [shared, sleeping] = await Promise.all([buildRoom(SHARED_HEAP), buildRoom()])

classCompliance('a shared heap', () => openLab(shared), { keepsIdleReads: false })
classCompliance('a shard', () => openLab(sleeping), { keepsIdleReads: true })

function openLab(module: Uint8Array): ClassLab {
  const engine = new Engine(module)
  const answers = new Map<number, string>()
  let nowMs = Date.UTC(2030, 0, 1)
  let lastTicket = 0
  const step = (request?: Parameters<Engine['step']>[1]): void => {
    const outcome = engine.step(nowMs, request)
    if (outcome.trap !== undefined) throw new Error(outcome.trap.message)
    for (const { ticket, bytes } of outcome.answers) answers.set(ticket, String(bytes))
  }
  const pass = (ms: number): void => {
    const endMs = nowMs + ms
    while (engine.wakeMs <= endMs) {
      nowMs = Math.max(nowMs, engine.wakeMs)
      step()
    }
    nowMs = endMs
  }
  const send = (request: string | Uint8Array): (() => string | undefined) => {
    const ticket = ++lastTicket
    step({ ticket, bytes: Buffer.from(request) })
    pass(0)
    return () => answers.get(ticket)
  }
  send(encodeEnv({}))
  return { send, pass }
}
