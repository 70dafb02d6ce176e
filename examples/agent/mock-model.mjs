// A model that needs no account: it streams chat completions as OpenAI's API does, on loopback.
import { once } from 'node:events'
import { createServer } from 'node:http'
import { json } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'

const FILLER =
  'I am a mock, so I only talk slowly. Reload the page now: this answer grows in a field of the class, and the page follows it again.'

/**
 * Starts the model, and gives its server and its URL.
 *
 * @param pace - Is awaited before each word, and gets the response.
 */
export async function startMockModel(pace = (_response) => sleep(200)) {
  async function complete(request, response) {
    const { messages } = await json(request)
    const { role, content } = messages.at(-1)
    const send = (delta, reason = null) => response.write(`data: ${JSON.stringify({ choices: [{ delta, finish_reason: reason }] })}\n\n`)
    response.writeHead(200, { 'content-type': 'text/event-stream' }).flushHeaders()
    const fact = role === 'user' ? /^remember (.+)/i.exec(content)?.[1] : undefined
    if (fact !== undefined) {
      send({ tool_calls: [{ index: 0, id: 'call-1', function: { name: 'note', arguments: JSON.stringify({ fact }) } }] }, 'tool_calls')
    } else {
      for (const word of `${role === 'tool' ? 'Noted.' : `${messages[0].content}.`} ${FILLER}`.split(/(?= )/)) {
        await pace(response)
        if (response.destroyed) return
        send({ content: word })
      }
      send({}, 'stop')
    }
    response.end('data: [DONE]\n\n')
  }
  const server = createServer((request, response) => void complete(request, response).catch(() => response.destroy()))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return { server, url: `http://127.0.0.1:${server.address().port}/v1` }
}
