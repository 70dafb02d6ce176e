// The first program of each package's README is run as it is printed, in an empty folder, against the built packages. So is that of
// 3.4.0, where it differs.
import { spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { transformSync } from 'esbuild'
import { expect, onTestFinished, test } from 'vitest'
import { frozenNames, frozenPage, todaysPage } from './manual-pages.mjs'
import { publishable } from './workspace.mjs'

/** These are a server that does not end, the demo, which has its own tests, and a client of a fleet that runs already. */
const LEFT_OUT = ['@dwcp/telemetry', '@dwcp/cli', '@dwcp/client']

const blockOf = (text: string, head: string): string | undefined => new RegExp(`^\`\`\`${head}\\n([^]*?)^\`\`\``, 'm').exec(text)?.[1]

function programsOf(read: (page: string) => string, start: string, folders: readonly string[]) {
  const room = blockOf(read(start), 'ts save=room.ts') ?? ''
  return folders.flatMap((folder) => {
    const { name, private: isPrivate } = JSON.parse(read(`packages/${folder}/package.json`))
    const code = isPrivate || LEFT_OUT.includes(name) ? undefined : blockOf(read(`packages/${folder}/README.md`), 'ts')
    return code === undefined ? [] : [{ name, code, room }]
  })
}

const todays = programsOf(
  todaysPage,
  'docs/start/move-a-program.md',
  publishable().map(({ folder }) => folder),
)
const frozen = programsOf(frozenPage, 'docs/start.md', frozenNames('packages')).filter(
  (one) => !todays.some((other) => isDeepStrictEqual(one, other)),
)
const programs = [...todays, ...frozen.map((one) => ({ ...one, name: `${one.name} 3.4.0` }))]

function run(code: string, files: Readonly<Record<string, string>>): { readonly status: number | null; readonly said: string } {
  const cwd = mkdtempSync(join(tmpdir(), 'dwcp-readme-'))
  onTestFinished(() => rmSync(cwd, { recursive: true }))
  mkdirSync(join(cwd, 'node_modules', '@dwcp'), { recursive: true })
  for (const { name, directory } of publishable()) symlinkSync(directory, join(cwd, 'node_modules', name))
  // The collection at the end makes Node complain of each file that was left open.
  const program = transformSync(`${code}\ngc()\nawait new Promise(setImmediate)`, { loader: 'ts', target: 'node26' }).code
  for (const [name, text] of Object.entries({ ...files, 'main.mjs': program })) writeFileSync(join(cwd, name), text)
  const env = { ...process.env, TMPDIR: cwd }
  const { status, stdout, stderr } = spawnSync(process.execPath, ['--expose-gc', 'main.mjs'], {
    cwd,
    env,
    encoding: 'utf8',
    timeout: 100_000,
  })
  return { status, said: stdout + stderr }
}

test.each(programs)('the first program of $name prints something, warns of nothing, and ends', ({ code, room }) => {
  const { status, said } = run(code, { 'room.ts': room })
  expect(status, said).toBe(0)
  expect(said).toMatch(/\S/)
  expect(said).not.toContain('Warning')
})

test('the program for HDE in the main README closes its files', () => {
  const code = blockOf(todaysPage('README.md'), 'mjs save=delta.mjs') ?? 'missing'
  expect(run(code, { 'old.img': 'old', 'new.img': 'new' })).toEqual({ status: 0, said: '' })
})
