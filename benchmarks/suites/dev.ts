import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { removeAtExit } from '../harness/cleanup.js'
import type { Case, Measurement, Suite } from '../harness/suite.js'
import { Stage } from './programs/stage.js'

const MAIN = fileURLToPath(new URL('main.js', import.meta.resolve('@dwcp/cli')))
const POLL_MS = 5
/** Nobody saves twice within this time. */
const PAUSE_MS = 500
const TIMEOUT_MS = 30_000

const sourceOf = (version: number): string => `import { Feed } from '@dwcp/core/program'

export default class Room {
  said = new Feed<string>()
  visits = 0

  fetch(request: Request): Response {
    this.said.push(request.url)
    return Response.json({ version: ${version}, visits: ++this.visits })
  }
}
`

const saveCase: Case = {
  name: 'a save under dwcp dev',
  metrics: [{ name: 'until the new code answers', unit: 'ms', better: 'lower', exact: false }],
  runs: 7,
  warmups: 0,
  async open({ short }) {
    const stage = new Stage()
    const { folder } = stage
    let version = 0
    let visits = 0
    mkdirSync(folder)
    const save = (): void => writeFileSync(join(folder, 'room.ts'), sourceOf(++version))
    save()
    const words = [MAIN, 'dev', 'room.ts', '--http', '0', '--json', '--dir', join(folder, 'node')]
    const child = spawn(process.execPath, words, { cwd: folder, stdio: ['ignore', 'pipe', 'ignore'] })
    const exited = once(child, 'exit')
    const atExit = removeAtExit({ removeNow: () => child.kill('SIGKILL') })
    stage.hold({
      async [Symbol.asyncDispose]() {
        child.kill('SIGTERM')
        await exited
        atExit[Symbol.dispose]()
      },
    })
    const url = await new Promise<string>((resolve, reject) => {
      createInterface(child.stdout).on('line', (line) => JSON.parse(line).event === 'http' && resolve(JSON.parse(line).url))
      child.once('exit', () => reject(new Error('dwcp dev has ended before it listened')))
    })
    const untilAnswered = async (): Promise<number> => {
      for (const startedMs = performance.now(); performance.now() - startedMs < TIMEOUT_MS; await sleep(POLL_MS)) {
        const answer: { version: number; visits: number } = Object(await (await fetch(url)).json())
        if (answer.visits !== ++visits) throw new Error(`visit ${visits} was counted as ${answer.visits}`)
        if (answer.version === version) return performance.now() - startedMs
      }
      throw new Error(`version ${version} has not answered within ${TIMEOUT_MS} ms`)
    }
    await untilAnswered()
    const run = async (): Promise<Measurement> => {
      if (!short) await sleep(PAUSE_MS)
      save()
      return { 'until the new code answers': await untilAnswered() }
    }
    const data = { kind: 'a class without libraries', bytes: sourceOf(1).length }
    return { data, contenders: [{ name: 'dwcp dev', ours: true, run }], [Symbol.asyncDispose]: () => stage[Symbol.asyncDispose]() }
  },
}

export const suite: Suite = {
  name: 'dev',
  purpose: 'How soon a class answers with its new code after its file is saved under dwcp dev.',
  tools: [],
  cases: async () => [saveCase],
}
