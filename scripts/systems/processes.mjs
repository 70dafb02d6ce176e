// Starts the processes of a check. Those that still run when the check ends are killed.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'

export const DWCP = join(process.cwd(), 'node_modules/@dwcp/cli/dist/main.js')

// The check and its processes must find the same key of their user.
process.env.XDG_STATE_HOME = join(process.cwd(), 'state')

/** Starts Node with these arguments. */
export function start(...words) {
  const child = spawn(process.execPath, words)
  const kill = () => child.kill('SIGKILL')
  process.on('exit', kill)
  let text = ''
  let output = ''
  child.stdout.on('data', (more) => (output += more))
  for (const stream of [child.stdout, child.stderr]) stream.setEncoding('utf8').on('data', (more) => (text += more))
  const ended = once(child, 'close').then(([status]) => {
    process.off('exit', kill)
    return { status, text, output }
  })
  return {
    ended,
    kill: () => (kill(), ended),
    /** Resolves with the match once the standard output has one. Rejects if the process ends first. */
    prints: (pattern) =>
      new Promise((resolve, reject) => {
        const look = () => pattern.test(text) && resolve(pattern.exec(text))
        child.stdout.on('data', look)
        look()
        void ended.then(({ status }) => reject(new Error(`${words.join(' ')} ended with ${status} before it printed ${pattern}:\n${text}`)))
      }),
  }
}

/** Runs Node to its end, and returns its standard output. Throws unless its exit status is 0. */
export async function run(...words) {
  const { status, text, output } = await start(...words).ended
  if (status !== 0) throw new Error(`${words.join(' ')} ended with ${status}:\n${text}`)
  return output
}
