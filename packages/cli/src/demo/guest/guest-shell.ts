import { createReadStream } from 'node:fs'
import { stat } from 'node:fs/promises'
import { connect } from 'node:net'
import { text } from 'node:stream/consumers'
import { cliError } from '../../errors.js'

/** Options of a script that runs in the test guest. */
export interface ShellOptions {
  /** A file of this host, of less than 2 GiB, that the script reads as its input. */
  readonly inputFile?: string
  /** @defaultValue 120,000 */
  readonly timeoutMs?: number
}

const TIMEOUT_MS = 120_000

/** Runs a script through the guest's web server. */
export async function runInGuest(port: number, script: string, { inputFile, timeoutMs = TIMEOUT_MS }: ShellOptions = {}): Promise<string> {
  const inputBytes = inputFile === undefined ? 0 : (await stat(inputFile)).size
  const socket = connect({ port, host: '127.0.0.1', signal: AbortSignal.timeout(timeoutMs) })
  socket.write(`POST /cgi-bin/run?${encodeURIComponent(script)} HTTP/1.0\r\nContent-Length: ${inputBytes}\r\n\r\n`)
  if (inputFile !== undefined) createReadStream(inputFile).pipe(socket, { end: false })
  const answer = await text(socket)
  const [, output = answer, status = 'no status'] = /\r\n\r\n(.*)\nexit (\d+)$/s.exec(answer) ?? []
  if (status !== '0') throw cliError('ERR_CLI_CHILD', `a script in the guest ended with ${status}: ${output.trim()}`)
  return output.trim()
}
