import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { runProgram } from '../../harness/program.js'
import type { Case, Contender } from '../../harness/suite.js'
import { lower, opened } from '../durable/cases.js'
import { Stage } from './stage.js'

const CLI = fileURLToPath(new URL('main.js', import.meta.resolve('@dwcp/cli')))
const CHILDREN_TIME = new URL('children-time.js', import.meta.url).href
const TIME = 'processor time'
const CLASSES = ['cart', 'store']
const SPECS = CLASSES.map(
  (name) => `kind: workload\nname: ${name}\nprogram: ${fileURLToPath(new URL(`classes/${name}.js`, import.meta.url))}\n`,
)

export const applyCase: Case = {
  name: 'apply of two unchanged classes',
  metrics: [lower(TIME, 'ms')],
  runs: 9,
  async open() {
    const stage = new Stage()
    try {
      const { folder } = stage
      const env = { XDG_CACHE_HOME: join(folder, 'cache'), XDG_STATE_HOME: join(folder, 'state') }
      await mkdir(folder)
      await writeFile(join(folder, 'specs.yaml'), SPECS.join('---\n'))
      stage.hold(await startMember(env))
      await runProgram(process.execPath, [CLI, 'apply', 'specs.yaml', '--wait'], { folder, env })
      const contender = (words: readonly string[], state: string): Contender => ({
        name: `dwcp ${words[0]}`,
        ours: words[0] === 'apply',
        async run() {
          const { cpuSeconds, stdout } = await runProgram(process.execPath, ['--import', CHILDREN_TIME, CLI, ...words], { folder, env })
          if (!CLASSES.every((name) => new RegExp(`${name} .*${state}`).test(stdout))) throw new Error(`it has printed: ${stdout}`)
          return { [TIME]: 1000 * cpuSeconds + Number(stdout.trimEnd().split('\n').at(-1)) }
        },
      })
      const contenders = [contender(['apply', 'specs.yaml'], 'unchanged'), contender(['ps'], '(running|sleeping)')]
      return opened({ kind: 'two classes without libraries, which run in a group of one', bytes: 0 }, contenders, stage)
    } catch (error) {
      await stage[Symbol.asyncDispose]()
      throw error
    }
  },
}

async function startMember(env: Readonly<Record<string, string>>): Promise<AsyncDisposable> {
  const words = [CLI, 'node', '--node-id', 'a', '--group', 'a', '--listen', '127.0.0.1:0', '--attached']
  const child = spawn(process.execPath, words, { env: { ...process.env, ...env }, stdio: ['pipe', 'pipe', 'inherit'] })
  const ended = once(child, 'exit')
  await Promise.race([once(child.stdout, 'data'), ended])
  return {
    async [Symbol.asyncDispose]() {
      child.kill('SIGKILL')
      await ended
    },
  }
}
