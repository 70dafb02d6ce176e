import { once } from 'node:events'
import { connect } from 'node:net'
import { cliError } from '../../errors.js'

/** One TCP connection to Redis. It is never opened again, so each answer shows that the connection has lived until then. */
export interface RedisConnection extends Disposable {
  /** Sends a command. Its words and its answer must not contain line breaks. A missing value is the empty string. */
  call(...words: readonly string[]): Promise<string>
}

export async function connectRedis(port: number): Promise<RedisConnection> {
  const socket = connect(port, '127.0.0.1').setNoDelay().setEncoding('latin1')
  await once(socket, 'connect')
  const waiting: PromiseWithResolvers<string>[] = []
  const lost = (): Error => cliError('ERR_CLI_NOT_VERIFIED', 'the connection to Redis in the guest was lost')
  let rest = ''
  let isValueNext = false
  socket.on('data', (text: string) => {
    const lines = (rest + text).split('\r\n')
    rest = lines.pop() ?? ''
    for (const line of lines) {
      const isValue = isValueNext
      isValueNext = !isValue && /^\$\d/.test(line)
      if (isValue) waiting.shift()?.resolve(line)
      else if (line.startsWith('-')) waiting.shift()?.reject(cliError('ERR_CLI_CHILD', `Redis in the guest answered ${line.slice(1)}`))
      else if (!isValueNext) waiting.shift()?.resolve(line === '$-1' ? '' : line.slice(1))
    }
  })
  // 'close' follows each error.
  socket.on('error', () => undefined)
  socket.on('close', () => {
    for (const answer of waiting.splice(0)) answer.reject(lost())
  })
  return {
    call(...words) {
      if (socket.destroyed) return Promise.reject(lost())
      const answer = Promise.withResolvers<string>()
      waiting.push(answer)
      // Commands of one turn of the event loop share their packets, each of which is costly for an emulated guest.
      if (socket.writableCorked === 0) {
        socket.cork()
        process.nextTick(() => socket.uncork())
      }
      socket.write(`*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join('')}`, 'latin1')
      return answer.promise
    },
    [Symbol.dispose]: () => void socket.destroy(),
  }
}
