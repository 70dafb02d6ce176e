import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { runProgram } from '../../harness/program.js'
import { BENCHMARKS } from '../../harness/results.js'
import type { Case, Contender } from '../../harness/suite.js'

const PROGRAM = `
const [core, dataDirectory] = process.argv.slice(1)
const [startedMs, before] = [performance.now(), process.cpuUsage()]
const { startNode } = await import(core)
const node = await startNode({ id: 'a', dataDirectory, plaintext: true })
const { user, system } = process.cpuUsage(before)
console.log(performance.now() - startedMs, (user + system) / 1000)
await node.close()`

export const startCase: Case = {
  name: 'import and start of a node',
  metrics: [
    { name: 'time', unit: 'ms', better: 'lower', exact: false },
    { name: 'CPU time', unit: 'ms', better: 'lower', exact: false },
  ],
  runs: 21,
  async open(context) {
    const folder = await mkdtemp(join(tmpdir(), 'dwcp-start-'))
    const contender = (name: string, root: string): Contender => ({
      name,
      ours: name === 'dwcp',
      async run() {
        const core = pathToFileURL(resolve(root, 'packages/dwcp/dist/index.js')).href
        const { stdout } = await runProgram(process.execPath, [
          '--input-type=module',
          '-e',
          PROGRAM,
          core,
          await mkdtemp(join(folder, 'node-')),
        ])
        const [time = Number.NaN, cpuTime = Number.NaN] = stdout.split(' ').map(Number)
        return { time, 'CPU time': cpuTime }
      },
    })
    const other = process.env['DWCP_OTHER_BUILD']
    if (!other) context.note('without another build: name the root of a built checkout in DWCP_OTHER_BUILD')
    return {
      data: { kind: 'a new process with an empty data directory', bytes: 0 },
      contenders: [contender('dwcp', join(BENCHMARKS, '..')), ...(other ? [contender('the other build', other)] : [])],
      [Symbol.asyncDispose]: () => rm(folder, { recursive: true }),
    }
  },
}
