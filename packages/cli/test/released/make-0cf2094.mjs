// Writes data-0cf2094.tar.gz for released-0cf2094.nodes.test.ts: node make-0cf2094.mjs CHECKOUT, where that commit is built.
// The process of the nodes kills itself, so their logs are as a crash leaves them.
import { execFileSync, spawnSync } from 'node:child_process'
import { createWriteStream, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { pipeline } from 'node:stream/promises'

/** The nodes remember each other's addresses, and nothing listens on this host when the test runs. */
const HOST = '127.20.94.1'
const [checkout = '', role] = process.argv.slice(2)
const release = resolve(checkout)

if (role === 'nodes') await writeAndCrash()
else pack()

function pack() {
  const cwd = mkdtempSync(join(tmpdir(), 'dwcp-make-'))
  const { signal } = spawnSync(process.execPath, [import.meta.filename, release, 'nodes'], { cwd, stdio: 'inherit' })
  if (signal !== 'SIGKILL') throw new Error('the nodes did not get to their end')
  writeFileSync(join(cwd, 'base'), memoryImage(0))
  writeFileSync(join(cwd, 'changed'), memoryImage(1))
  for (const words of [['pages.delta'], ['blocks.delta', '--compatible']]) {
    const encode = [join(release, 'packages/cli/dist/main.js'), 'delta', 'encode', 'changed', '--base', 'base', '-o', ...words]
    execFileSync(process.execPath, encode, { cwd, stdio: 'inherit' })
  }
  const tar = 'find . -name lock -delete; find . -type f -exec fallocate -d {} \\; ; tar -cSzf "$0" --owner=0 --group=0 ./*'
  execFileSync('sh', ['-c', tar, join(import.meta.dirname, 'data-0cf2094.tar.gz')], { cwd })
  rmSync(cwd, { recursive: true })
}

async function writeAndCrash() {
  const { connectClient, formatAddress, kv, loadWorkload, startNode } = await import(join(release, 'packages/dwcp/dist/index.js'))
  const program = await loadWorkload('kv')
  const start = (id, options) => startNode({ id, dataDirectory: id, plaintext: true, listen: { host: HOST }, ...options })
  const startGroup = (members, port, options) => {
    const peers = Object.fromEntries(members.map((id, at) => [id, `${HOST}:${port + at}`]))
    return Promise.all(
      members.map((id, at) => start(id, { listen: { host: HOST, port: port + at }, peers, group: { members, ...options } })),
    )
  }
  // A small log makes checkpoints, and the last requests are only in the log.
  const fillDurable = async (node) => {
    await node.run(program, { id: 'store', durable: { logBytes: 65_536, takeOverMs: 500 } })
    const client = await connectClient({ nodes: [formatAddress(node.address)], plaintext: true })
    for (let at = 0; at < 50; at++) await client.request('store', kv.put(`key/${at}`, Buffer.alloc(2000, `${at} `)))
  }

  const [a] = await startGroup(['a', 'b', 'c'], 7410, { snapshotEntries: 8 })
  await a.state.map('leases').set('first', 'strong', { consistency: 'strong' })
  for (let at = 0; at < 12; at++) await (await a.kv).put(`key/${at}`, `value ${at}`)
  await fillDurable(a)

  const [p] = await startGroup(['p', 'q', 'r', 's'], 7420, { protocol: 'pbft', snapshotEntries: 8 })
  const store = await p.kv
  for (let at = 0; at < 12; at++) await store.put(`key/${at}`, `value ${at}`)
  await pipeline(store.backup(), createWriteStream('pbft.backup'))
  await store.put('after-the-backup', 'yes')

  const solo = await start('solo')
  const { state } = solo
  const players = state.map('players', { rules: { score: 'largest' } })
  players.set('ann', { score: 3, avatar: Uint8Array.of(1, 2) })
  players.update('ann', { team: 'red' })
  players.set('bob', { score: 1 })
  players.delete('bob')
  state.set('teams').add('red')
  state.counter('visits').increment(5)
  state.register('motto').set('Grüße')
  state.ownedMap('load').set('cpu', 0.5)
  const rules = state.document('rules')
  await rules.change((draft) => Object.assign(draft, { banned: ['mallory'], limits: { players: 8 } }))
  await rules.change((draft) => draft.banned.push('eve'))
  await rules.editText('notes', () => 'Be kind.')
  await rules.editText('notes', (text) => text.replace('kind', 'very kind'))
  await state.flush()
  await fillDurable(solo)
  process.kill(process.pid, 'SIGKILL')
}

/** Returns 16 MiB that look like a memory: a few pages of pointers, which are relocated with each `version`, and empty pages. */
function memoryImage(version) {
  const image = Buffer.alloc(2 ** 24)
  for (let word = 0; word < 4096; word++) {
    image.writeUIntLE(0x7f00_0000_0000 + ((word * word * 40_503) % 2 ** 24) * 8 + version * 0x12_3000, 8 * word, 6)
  }
  return image
}
