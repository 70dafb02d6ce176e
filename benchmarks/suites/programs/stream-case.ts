import { once } from 'node:events'
import { createServer, get, type IncomingMessage } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'
import { startPeer } from '../../harness/process.js'
import { quantileOf } from '../../harness/statistics.js'
import type { Case, Contender } from '../../harness/suite.js'
import { lower } from '../durable/cases.js'
import { Stage } from './stage.js'

const PIECES = ['data: The\n\n', 'data: answer\n\n']
/** How long the mock thinks before each piece, if it does. */
const THINKING_MS = 20
const AFTER_HEAD = 'first piece'
const WITH_HEAD = 'first piece, sent with the head'

/** The mock and the visitor share this process, and so a clock. */
export const streamCase: Case = {
  name: 'the first piece of a streamed answer',
  metrics: [lower(AFTER_HEAD, 'ms'), lower(`${AFTER_HEAD} p99`, 'ms'), lower(WITH_HEAD, 'ms')],
  async open(context) {
    context.note(
      'The first piece of a streamed answer: from the write of a mock model until an HTTP client has it. The class is durable on one node',
    )
    const stage = new Stage()
    const mock = createServer()
    await once(mock.listen(0, '127.0.0.1'), 'listening')
    stage.hold({ [Symbol.asyncDispose]: async () => mock.close().closeAllConnections() })

    async function firstPieceMs(port: number, thinks: boolean): Promise<number> {
      const asked = once(mock, 'request')
      let text = ''
      let arrivedMs = 0
      const read = async (answer: IncomingMessage): Promise<void> => {
        for await (const piece of answer) {
          arrivedMs ||= performance.now()
          text += piece
        }
      }
      const visit = once(get(`http://127.0.0.1:${port}/${Object(mock.address()).port}`), 'response').then(([answer]) => read(answer))
      const [, response] = await asked
      if (thinks) await sleep(THINKING_MS, response.flushHeaders())
      const sentMs = performance.now()
      response.write(PIECES[0])
      await sleep(THINKING_MS)
      response.end(PIECES[1])
      await visit
      if (text !== PIECES.join('')) throw new Error(`the visitor has got ${JSON.stringify(text)}`)
      return arrivedMs - sentMs
    }
    const contender = (name: string, port: number): Contender => ({
      name,
      ours: name === 'dwcp',
      async run() {
        const afterHead: number[] = []
        const withHead: number[] = []
        for (let left = context.short ? 3 : 100; left > 0; left--) {
          afterHead.push(await firstPieceMs(port, true))
          withHead.push(await firstPieceMs(port, false))
        }
        return {
          [AFTER_HEAD]: quantileOf(afterHead, 0.5),
          [`${AFTER_HEAD} p99`]: quantileOf(afterHead, 0.99),
          [WITH_HEAD]: quantileOf(withHead, 0.5),
        }
      },
    })
    const node = await stage.node('relay')
    const proxy = stage.hold(startPeer(new URL('./proxy-process.js', import.meta.url)))
    return {
      data: { kind: 'two server-sent events', bytes: PIECES.join('').length },
      contenders: [
        contender('dwcp', await node.ask({ method: 'serve', argument: 'store' })),
        contender('node:http proxy', await proxy.ask({ method: 'start' })),
      ],
      [Symbol.asyncDispose]: () => stage[Symbol.asyncDispose](),
    }
  },
}
