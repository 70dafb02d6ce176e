import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { parseEnvFile } from './env-file.js'
import { readEnv } from './env-flags.js'

test.each([
  ['A=1\nB=two words \n', { A: '1', B: 'two words' }],
  ['# note\r\n\r\n  export A = 1 # note\r\nB=\r\nC= # note', { A: '1', B: '', C: '' }],
  ['A=1\rB=2\r', { A: '1', B: '2' }],
  ['A=#fff\nB=a#b=c\nC=$A\nexport=1', { A: '#fff', B: 'a#b=c', C: '$A', export: '1' }],
  [String.raw`A="a\n\"b\" \\n C:\d # c" # note`, { A: 'a\n"b" \\n C:\\d # c' }],
  ["A='a\\n \"b\"'\nB=`it's`\nC=it's", { A: 'a\\n "b"', B: "it's", C: "it's" }],
  ['A="one\r\ntwo"\r\nA2=3\nA2=4', { A: 'one\ntwo', A2: '4' }],
  ['', {}],
])('%j is read', (text, values) => expect(Object.fromEntries(parseEnvFile(text, '.env'))).toEqual(values))

test.each([
  ['A=1\nhunter2', 'line 2: write NAME=value'],
  ['A: hunter2', 'line 1: write NAME=value'],
  ['[hunter2]', 'line 1: write NAME=value'],
  ['A=-----BEGIN\nhunter2/x==', 'line 2: a name has'],
  ['\n\nA="hunter2\nB=2', 'line 3: the quote that begins the value is never closed'],
  ['A="hun"ter2"', 'line 1: something follows the closing quote'],
  ['A=“hunter2”', 'line 1: the value begins with a typographic quote'],
  ['__proto__=hunter2', 'line 1: __proto__ is a property of every object'],
])('%j is refused with its line and without its value', (text, message) => {
  expect(() => parseEnvFile(text, '.env')).toThrow(`.env, ${message}`)
  expect(() => parseEnvFile(text, '.env')).not.toThrow(/hun|ter2/)
})

test('flags hide files, and a later file an earlier one, in whichever encoding it is', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'dwcp-env-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const envFile = [join(folder, 'one'), join(folder, 'two')] as const
  writeFileSync(envFile[0], '\ufeffA=é\nB=1\nC=1')
  writeFileSync(envFile[1], '\ufeffB=ü\r\nC=2', 'utf16le')
  expect(await readEnv({ envFile, env: ['C=a=b', 'PATH'] })).toEqual({ A: 'é', B: 'ü', C: 'a=b', PATH: process.env['PATH'] })
  expect(await readEnv({})).toBeUndefined()
  const pipe = join(folder, 'pipe')
  execFileSync('mkfifo', [pipe])
  expect((await Promise.all([readEnv({ envFrom: [pipe] }), writeFile(pipe, 'A=1')]))[0]).toEqual({ A: '1' })
  await expect(Promise.all([readEnv({ envFile: [pipe] }), writeFile(pipe, '')])).rejects.toThrow('give it to --env-from')
  await expect(readEnv({ env: ['DWCP_NO_SUCH_VARIABLE'] })).rejects.toThrow('has no value')
  await expect(readEnv({ env: Array.from({ length: 129 }, (_, at) => `A${at}=`) })).rejects.toThrow('128 are allowed')
})
