// Tests that a command asks a person before it destroys data, and never asks a script.
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { PassThrough } from 'node:stream'
import { IS_WHOLE, reservePort } from '@dwcp/sim'
import type { Command } from 'commander'
import { expect, onTestFinished, test, vi } from 'vitest'
import { createProgram } from '../src/program.ts'
import { type Run, run } from './command-line.ts'
import { LONG, openHome, startIn, WAIT } from './durable-nodes.ts'

const QUESTION = '? Type yes: '
const hasScript = spawnSync('script', ['--version']).status === 0

/** Runs a command in this process as if at a terminal, where `answer` is typed. */
async function atTerminal(answer: string, command: () => Promise<Run>, isErrorShown = true): Promise<Run> {
  const keyboard = Object.assign(new PassThrough(), { isTTY: true })
  keyboard.write(`${answer}\n`)
  const spy = vi.spyOn(process, 'stdin', 'get').mockReturnValue(keyboard as never)
  const { isTTY } = process.stderr
  process.stderr.isTTY = isErrorShown
  try {
    return await command()
  } finally {
    process.stderr.isTTY = isTTY
    spy.mockRestore()
  }
}

async function startMember() {
  const home = await openHome()
  // Only a node that is known can be buried.
  const peer = ['--peer', `b=127.0.0.1:${await reservePort()}`]
  const a = await startIn(home, 'node', '--node-id', 'a', '--dir', join(home, 'a'), '--listen', '127.0.0.1:0', '--group', 'a', ...peer)
  const dwcp = (words: string): Promise<Run> => a.dwcp(...words.split(' ').map((word) => word.replace('HOME', home)))
  const said = async (words: string): Promise<string> => {
    const { status, stdout, stderr } = await dwcp(words)
    expect(status, `${words}: ${stderr}`).toBe(0)
    return stdout
  }
  return { home, dwcp, said }
}

test('each command that can ask says what it loses, in its summary or in the flag that makes it ask', () => {
  const allOf = (command: Command): readonly Command[] => command.commands.flatMap((one) => [one, ...allOf(one)])
  const asking = allOf(createProgram('')).flatMap((command) => {
    const yes = command.options.find(({ long }) => long === '--yes')
    const flags = command.options.filter(({ long = '' }) => yes?.description.startsWith('with ') && yes.description.includes(long))
    const texts = flags.length > 0 ? flags.map((one) => one.description) : [command.summary() || command.description()]
    return yes === undefined ? [] : texts.map((text) => [command.name(), text])
  })
  expect(asking.length).toBeGreaterThan(15)
  expect(asking.filter(([, text = '']) => !/delet|los[et]/i.test(text))).toEqual([])
})

test('what destroys data asks at a terminal, and changes nothing until the answer is yes', LONG, async () => {
  const { dwcp, home, said } = await startMember()
  const setUp = ['start kv --id cart --durable', 'kv put old 1', 'cluster backup HOME/store', 'kv put new 1', 'state set map key 1']
  writeFileSync(join(home, 'secrets'), 'TOKEN=1\n')
  for (const words of [...setUp, 'secret set shop --env-file HOME/secrets', 'backup run --to HOME/backups']) await said(words)
  const look = (words: string) => async (): Promise<string> => (await dwcp(words)).stdout
  const cases = [
    ['backup run --to HOME/backups --keep 1', async () => String(readdirSync(join(home, 'backups')).length), /^1$/],
    ['secret delete shop TOKEN', look('secret list shop'), 'TOKEN'],
    ['state delete map key', look('state list map'), 'key'],
    ['kv del --prefix ol', look('kv get old'), '1'],
    ['kv compact', look('kv settings'), /revisions [01] to/],
    ['cluster restore HOME/store', look('kv get new'), '1'],
    ['end cart', look('ps'), /cart .*running/],
  ] as const
  for (const [words, show, kept] of cases) {
    expect(await atTerminal('y', () => dwcp(words)), words).toMatchObject({ status: 130, stderr: expect.stringContaining(QUESTION) })
    expect(await show(), words).toMatch(kept)
    expect(await atTerminal('yes', () => dwcp(words)), words).toMatchObject({ status: 0, stderr: expect.stringContaining(QUESTION) })
    await expect.poll(show, { ...WAIT, message: words }).not.toMatch(kept)
  }
  const forced = [
    'cluster bury b',
    'cluster bury b --force',
    'cluster remove b --force',
    'start --machine vm --blank-disks',
    'start --machine vm --force-disks',
  ]
  for (const words of forced)
    expect(await atTerminal('', () => dwcp(words)), words).toMatchObject({ status: 130, stderr: expect.stringContaining(QUESTION) })
  writeFileSync(join(home, 'room.ts'), 'export default class {}')
  expect(await atTerminal('', () => run('dev', join(home, 'room.ts'), '--fresh'))).toMatchObject({ status: 130 })

  // Nobody is asked here, so the answer is never read.
  const unasked = { status: 0, stderr: expect.not.stringContaining(QUESTION) }
  for (const flag of ['--yes', '--json', '--dry-run'])
    expect(await atTerminal('no', () => dwcp(`kv del old ${flag}`))).toMatchObject(unasked)
  expect(await atTerminal('no', () => dwcp('kv del old'), false)).toMatchObject(unasked)
  expect(await dwcp('kv del old')).toMatchObject(unasked)
})

test.runIf(IS_WHOLE)('a change of settings asks only if it deletes some', LONG, async () => {
  const { dwcp, home, said } = await startMember()
  writeFileSync(join(home, 'shop.ts'), 'export default class { n = 0 }')
  await said('start HOME/shop.ts --durable --env ONE=1')
  expect(await atTerminal('no', () => dwcp('env set shop TWO=2'))).toMatchObject({ status: 0 })
  for (const words of ['env delete shop ONE', 'env set shop THREE=3 --replace'])
    expect(await atTerminal('no', () => dwcp(words)), words).toMatchObject({ status: 130, stderr: expect.stringContaining(QUESTION) })
  expect(await said('env list shop')).toMatch(/^ONE .*\nTWO .*\n$/)
})

test.runIf(IS_WHOLE)('a start that waits for the majority says so', LONG, async () => {
  const home = await openHome()
  await startIn(home, 'node', '--node-id', 'a', '--dir', join(home, 'a'), '--listen', '127.0.0.1:0', '--group', 'a,b,c')
  const start = spawn(process.execPath, [join(import.meta.dirname, '../dist/main.js'), 'start', 'kv', '--dir', join(home, 'a')])
  onTestFinished(() => void start.kill('SIGKILL'))
  let said = ''
  start.stderr.on('data', (text) => (said += text))
  await expect.poll(() => said, WAIT).toContain('waiting, since the group has no majority: more than half of a, b, c')
})

test.runIf(IS_WHOLE && hasScript)('one Ctrl-C at a real terminal declines', LONG, async () => {
  const { home, said } = await startMember()
  await said('kv put key 1')
  const env = { ...process.env, NODE: process.execPath, MAIN: join(import.meta.dirname, '../dist/main.js'), DIR: join(home, 'a') }
  const terminal = spawn('script', ['--quiet', '--return', '--command', 'exec "$NODE" "$MAIN" kv del key --dir "$DIR"', '/dev/null'], {
    env,
  })
  onTestFinished(() => void terminal.kill('SIGKILL'))
  const closed = once(terminal, 'close')
  let screen = ''
  terminal.stdout.on('data', (text) => (screen += text))
  await expect.poll(() => screen, WAIT).toContain(QUESTION)
  terminal.stdin.write('\x03')
  expect([(await closed)[0], screen]).toEqual([130, expect.stringContaining('nothing was deleted')])
  expect(await said('kv get key')).toBe('1\n')
})
