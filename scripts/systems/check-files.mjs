// Sends a tree to a server and gets it back, on the system's own file system, with names that this system must refuse.
import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { DWCP, run, start } from './processes.mjs'

// The large file travels alone, and is staged and renamed. The others travel together.
const FILES = { small: randomBytes(100), 'a b/größe': randomBytes(5000), 'a b/c/large': randomBytes(1_200_000) }
const [tree, served, back] = ['tree', 'served', 'back'].map((name) => resolve('files', name))
const write = (path, bytes) => (mkdirSync(dirname(path), { recursive: true }), writeFileSync(path, bytes))
const reportOf = (output) => JSON.parse(output.trim().split('\n').at(-1))
const refusal = async (...words) => {
  const { status, text } = await start(DWCP, ...words).ended
  assert.notEqual(status, 0, text)
  return text
}

for (const [path, bytes] of Object.entries(FILES)) write(join(tree, path), bytes)
write(join(served, 'tree', 'a b', 'c', 'large'), 'to be replaced')
const server = start(DWCP, 'serve', '--dir', served, '--port', '0')
const [, address] = await server.prints(/is served on (\S+)\n/)
const url = `dwcp://${address}/`

assert.equal(reportOf(await run(DWCP, 'send', tree, url, '--json')).movedFiles, 3)
assert.equal(reportOf(await run(DWCP, 'send', tree, url, '--json')).keptFiles, 3)
await run(DWCP, 'get', `${url}tree`, back)
for (const [path, bytes] of Object.entries(FILES)) assert.deepEqual(readFileSync(join(back, 'tree', path)), bytes)

write(resolve('files', 'SMALL'), 'another')
assert.match(await refusal('send', resolve('files', 'SMALL'), `${url}tree`), /ERR_AMST_NAME_TAKEN/)
assert.deepEqual(readFileSync(join(served, 'tree', 'small')), FILES.small)
if (process.platform === 'win32') {
  assert.match(await refusal('send', tree, `${url}..\\out`), /takes no name with \\/)
  assert.match(await refusal('send', tree, `${url}a:b`), /takes no name with \\ :/)
  assert.match(await refusal('send', tree, back), /is a path on this computer/)
}
assert.deepEqual(readdirSync('files').sort(), ['SMALL', 'back', 'served', 'tree'])
await server.kill()
console.log('a tree is sent, kept and fetched; names that would replace another file or leave the directory are refused')
