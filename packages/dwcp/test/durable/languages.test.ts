// Builds the examples of the reference as it says. `npm run test:languages` runs this, with the compilers that are on the PATH.
import { execSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { connectClient } from '../../src/index.ts'
import { NodeFleet } from '../node-fleet.ts'

const page = readFileSync(new URL('../../../../docs/classes/use-rust-go-or-c.md', import.meta.url), 'utf8')
const workload = 'words'

function build(language: string, directory: string): string {
  const [, source = '', command = ''] = new RegExp(`\`\`\`${language}\n([^]*?)\`\`\`\n\`\`\`sh\n(.*)`).exec(page) ?? []
  writeFileSync(join(directory, command.split(' ').at(-1) ?? ''), source)
  const isOldRust = language === 'rust' && !execSync('rustc --print target-list').includes('wasm32-wasip1')
  execSync(isOldRust ? command.replace('wasip1', 'wasi') : command, { cwd: directory })
  return join(directory, 'words.wasm')
}

test.runIf(process.env['DWCP_LANGUAGES'] === '1').each(['rust', 'go', 'c'])(
  'the example in %s keeps its words and their times through a move and a kill',
  { timeout: 300_000 },
  async (language) => {
    await using fleet = await NodeFleet.open({ peers: ['a', 'b'] })
    const program = build(language, fleet.root)
    const [a, b] = await Promise.all([fleet.start('a'), fleet.start('b')])
    const startedSeconds = Math.floor(Date.now() / 1000)
    await a.call('run', { workload, program, seed: 1, durable: true })
    await using client = await connectClient({ nodes: [fleet.address('a'), fleet.address('b')], plaintext: true })
    const ask = async (word: string): Promise<string> => Buffer.from((await client.request(workload, Buffer.from(word))).payload).toString()
    // They are long enough to make the heap grow, and a collector run.
    const words = Array.from({ length: 200 }, (_, at) => `${at}`.padEnd(at * 200, 'x'))
    const times = (await Promise.all(words.map(ask))).map((answer) => Number(/^1 since (\d+)$/.exec(answer)?.[1]))
    expect(times.filter((time) => !(time >= startedSeconds && time <= Date.now() / 1000))).toEqual([])
    const expectRound = async (round: number): Promise<void> =>
      expect(await Promise.all(words.map(ask))).toEqual(times.map((time) => `${round} since ${time}`))

    const [moved] = await Promise.all([a.call('migrate', { workload, to: 'b' }), expectRound(2)])
    expect(moved).toMatchObject({ epoch: 2 })
    await expectRound(3)
    b.kill()
    await b.exited
    await Promise.all([fleet.start('b'), expectRound(4)])
  },
)
