import { mkdir, rename, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { LONG, openHome, startIn, WAIT } from './durable-nodes.ts'

const counter = (more = '', imports = ''): string => `import { word } from './word.ts'
${imports}
export default class Counter {
  count = 0
  ${more}
  next() { return word + ' ' + ++this.count }
}`
const word = (text: string): string => `export const word = '${text}'`

test('dev upgrades at each kind of save, names each kind of mistake, and keeps the state', LONG, async () => {
  const home = await openHome()
  const save = (name: string, text: string): Promise<void> => writeFile(join(home, name), text)
  const file = join(home, 'counter.ts')
  await save('counter.ts', counter())
  await save('settings', '')
  let dev = await startIn(home, 'dev', file, '--env-file', join(home, 'settings'))
  let count = 0
  const answers = async (text: string): Promise<void> =>
    expect((await dev.dwcp('call', 'counter', 'next')).stdout).toBe(`"${text} ${++count}"\n`)
  const after = async (change: () => Promise<unknown>, printed: RegExp): Promise<void> => {
    const from = dev.printed().length
    await change()
    await expect.poll(() => dev.printed().slice(from), WAIT).toMatch(printed)
  }
  await dev.prints(/counter\.ts:1:22: there is no file "\.\/word\.ts"[^]*starts when that is fixed/)
  await save('counter.ts', counter('constructor() { throw new Error("at first") }'))
  await after(() => save('word.ts', word('first')), /at first[^]*starts when that is fixed/)
  await after(() => save('counter.ts', counter()), /counter has started/)
  await answers('first')

  const saves: Readonly<Record<string, (text: string) => Promise<unknown>>> = {
    written: (text) => save('word.ts', text),
    renamed: (text) => save('word.tmp', text).then(() => rename(join(home, 'word.tmp'), join(home, 'word.ts'))),
    replaced: (text) => rm(join(home, 'word.ts')).then(() => save('word.ts', text)),
  }
  for (const [name, how] of Object.entries(saves)) {
    await after(() => how(word(name)), /counter runs the new code/)
    await answers(name)
  }

  const mistakes: readonly (readonly [source: string, message: string])[] = [
    [counter('oops('), String.raw`counter\.ts:6:\d+: Expected`],
    [counter('', 'throw new Error("at the top")'), String.raw`counter\.ts:2:\d+: at the top`],
    [counter('constructor() { throw new Error("when made") }'), String.raw`when made[^]*counter\.ts:5:`],
    [counter('', 'import "./later/file.ts"'), String.raw`counter\.ts:2:8: there is no file`],
  ]
  for (const [source, message] of mistakes) {
    await after(() => save('counter.ts', source), new RegExp(`${message}[^]*runs on with its former code`))
    await answers('replaced')
  }
  await after(() => mkdir(join(home, 'later')).then(() => save('later/file.ts', '')), /runs the new code/)
  await after(() => save('counter.ts', counter('extra = 1')), /runs the new code.*\n {2}added: extra/)
  const withEnv = counter('setting() { return env.A ?? "none" }', 'import { env } from "@dwcp/program"')
  await after(() => save('counter.ts', withEnv), /runs the new code/)
  for (const [text, value] of [
    ['A=1', '1'],
    ['', 'none'],
  ] as const) {
    await after(() => save('settings', text), /has the new settings/)
    expect((await dev.dwcp('call', 'counter', 'setting')).stdout).toBe(`"${value}"\n`)
  }
  expect(await dev.stop('SIGINT')).toEqual([0, null])

  await save('word.ts', word('meanwhile'))
  dev = await startIn(home, 'dev', file)
  await dev.prints('runs the new code')
  await answers('meanwhile')
  await dev.stop('SIGKILL')
  dev = await startIn(home, 'dev', file, '--fresh')
  await dev.prints('counter has started')
  count = 0
  await answers('meanwhile')
})
