// Runs commands to their ends, as many at once as there are cores. The output of each is printed in one piece, with its time.
import { spawn } from 'node:child_process'
import { availableParallelism } from 'node:os'
import { capture, offlineEnv, root } from './workspace.mjs'

/** How long a job may run. This only ends what hangs, so a slow host must not reach it. */
const LIMIT_MS = 15 * 60_000

/**
 * Prints the output of each job when it ends, and a line for each job in the end.
 *
 * @param {readonly { name: string, command: readonly string[] }[]} jobs the longest first, so that no core waits for them in the end
 * @returns {Promise<number>} the exit code: 0 if all ended with 0
 */
export async function sideBySide(jobs, limitMs = LIMIT_MS) {
  const left = [...jobs]
  const results = []
  const work = async () => {
    for (let job = left.shift(); job !== undefined; job = left.shift()) {
      const startMs = performance.now()
      const { code, output } = await run(job.command, limitMs)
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

/** @param {readonly string[]} command @param {number} limitMs */
async function run(command, limitMs) {
  const child = spawn('sh', ['-c', 'exec "$@" 2>&1', 'sh', ...command], {
    cwd: root,
    env: offlineEnv,
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  let output = ''
  let hasHung = false
  child.stdout.setEncoding('utf8').on('data', (piece) => (output += piece))
  const timer = setTimeout(() => {
    hasHung = true
    const left = processTree(String(child.pid))
    output += `\nfailed: ${command.join(' ')} has not ended in ${limitMs / 1000} s`
    for (const { age, words } of left) output += `\nfailed: killed after ${age}: ${words.join(' ')}`
    spawn('sh', ['-c', 'kill -9 "$@"', 'sh', ...left.map(({ pid }) => pid)], { stdio: 'ignore' })
    // A process that has lost its parent may still hold the pipe.
    child.stdout.destroy()
  }, limitMs)
  const code = await new Promise((resolve) => child.once('close', resolve))
  clearTimeout(timer)
  return { code: hasHung ? 1 : (code ?? 1), output }
}

/** Lists a process and its descendants. @param {string} top */
function processTree(top) {
  const all = capture('ps', ['-Aww', '-o', 'pid,ppid,etime,args'])
    .split('\n')
    .map((line) => line.trim().split(/ +/))
    .map(([pid = '', parent, age, ...words]) => ({ pid, parent, age, words }))
  const tree = all.filter(({ pid }) => pid === top)
  for (const { pid } of tree) tree.push(...all.filter(({ parent }) => parent === pid))
  return tree
}
