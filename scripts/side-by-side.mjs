// Runs commands to their ends, as many at once as there are cores. The output of each is printed in one piece, with its time.
import { spawn } from 'node:child_process'
import { availableParallelism } from 'node:os'
import { text } from 'node:stream/consumers'
import { offlineEnv, root } from './workspace.mjs'

/**
 * Prints the output of each job when it ends, and a line for each job in the end.
 *
 * @param {readonly { name: string, command: readonly string[] }[]} jobs the longest first, so that no core waits for them in the end
 * @returns {Promise<number>} the exit code: 0 if all ended with 0
 */
export async function sideBySide(jobs) {
  const left = [...jobs]
  const results = []
  const work = async () => {
    for (let job = left.shift(); job !== undefined; job = left.shift()) {
      const startMs = performance.now()
      const { code, output } = await run(job.command)
      console.log(`\n--- ${job.name}\n${output.trimEnd()}`)
      results.push({ name: job.name, code, seconds: (performance.now() - startMs) / 1000 })
    }
  }
  await Promise.all(Array.from({ length: availableParallelism() }, work))

  console.log('')
  const width = Math.max(...jobs.map(({ name }) => name.length))
  for (const { name, code, seconds } of results)
    console.log(`${code === 0 ? 'passed' : 'FAILED'}  ${name.padEnd(width)}  ${seconds.toFixed(1)} s`)
  return results.every(({ code }) => code === 0) ? 0 : 1
}

async function run(command) {
  const child = spawn('sh', ['-c', 'exec "$@" 2>&1', 'sh', ...command], {
    cwd: root,
    env: offlineEnv,
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  const ended = new Promise((resolve) => child.once('close', (code) => resolve(code ?? 1)))
  const output = await text(child.stdout)
  return { code: await ended, output }
}
