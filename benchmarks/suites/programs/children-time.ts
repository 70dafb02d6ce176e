// Is loaded before a command, and prints the processor time of the children that outlive it, in ms. `time` does not count those, and the
// bundler is one.
import { readdirSync, readFileSync, writeSync } from 'node:fs'

const ofThreads = (pid: string, file: string): string[] =>
  readdirSync(`/proc/${pid}/task`).map((thread) => readFileSync(`/proc/${pid}/task/${thread}/${file}`, 'utf8'))

process.on('exit', () => {
  const children = readFileSync(`/proc/self/task/${process.pid}/children`, 'utf8').match(/\d+/g) ?? []
  const nanoseconds = children.flatMap((pid) => ofThreads(pid, 'schedstat')).reduce((sum, line) => sum + Number.parseInt(line, 10), 0)
  writeSync(1, `${nanoseconds / 1e6}\n`)
})
