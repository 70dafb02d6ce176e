// Each file that a node loads stays in its memory. The case "an idle node" of the benchmark `fleet` measures how much that is.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { text } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'
import { startNode } from '@dwcp/core'
import { enroll, foundCluster, installBundle, openIdentity, openTrustStore } from '@dwcp/core/security'
import { expect, onTestFinished, test } from 'vitest'

/** Loaded files, and the sources in them, by what they are for. */
const UNUSED: Readonly<Record<string, RegExp>> = {
  'libraries for certificates, documents, hashes, placement and HTTP': /@peculiar|reflect-metadata|automerge|hash-wasm|highs|jose|\/ws\//,
  'the packages above a node': /^(cloud|control|federation|program|telemetry)\/dist\/|^gateway\/dist\/index/,
  consensus: /^acp\/src\/(raft|pbft|group|kv)\//,
  placement: /^itp\//,
  'virtual machines': /^machines\//,
  'durable workloads': /^(migration\/src\/replication\/keepers|base\/src\/durable\/|wasm\/src\/durable\/)/,
  'what runs in the thread of a program': /^wasm\/src\/(shard\/|worker\/program\.ts)/,
  'transfers of file trees': /^amst\/src\/tree\/(send-tree|tree-directory)/,
  'the other commands': /^cli\/src\/(program\.ts|dashboard\/|commands\/(audit|backup|fleet|peers|specs|transfer|workloads)\/)/,
}

/** Lets `dwcp node` join a fleet with TLS, and gives the paths of all files that it has loaded until its end. */
async function filesOfIdleNode(): Promise<readonly string[]> {
  const root = await mkdtemp(join(tmpdir(), 'dwcp-idle-'))
  onTestFinished(() => rm(root, { recursive: true, force: true }))
  const membership = join(root, 'id-seed')
  const own = join(root, 'id-edge')
  await foundCluster(membership, { cluster: 'lab', nodeId: 'seed' })
  using identity = await openIdentity(own, { nodeId: 'edge' })
  await installBundle(own, (await enroll(membership, await identity.request())).bundle)
  using tls = await openIdentity(membership)
  using trust = await openTrustStore(membership)
  await using seed = await startNode({ id: 'seed', dataDirectory: join(root, 'seed'), tls, trust, membership })

  const dwcp = ['--import', new URL('list-scripts.mjs', import.meta.url).href, join(import.meta.dirname, '../dist/main.js')]
  const flags = ['--identity', own, '--dir', join(root, 'edge'), '--listen', '127.0.0.1:0', '--join', `127.0.0.1:${seed.address.port}`]
  const edge = spawn(process.execPath, [...dwcp, 'node', ...flags, '--attached'])
  onTestFinished(() => void edge.kill('SIGKILL'))
  const said = text(edge.stderr)
  await once(edge.stdout, 'data')
  await expect.poll(() => seed.fleet.nodes().map(({ state }) => state), { timeout: 30_000 }).toEqual(['alive', 'alive'])
  edge.stdin.end()
  const urls: readonly string[] = JSON.parse((await said).trim().split('\n').at(-1) ?? '')
  return urls.flatMap((url) => (url.startsWith('file:') ? [fileURLToPath(url)] : []))
}

test('an idle node loads nothing that only workloads, groups or other commands use, and keeps one byte for each character', async () => {
  const loaded: string[] = []
  const wide: string[] = []
  for (const path of await filesOfIdleNode()) {
    const [, name, folder] = /.*\/packages\/(([^/]+)\/dist\/.*)/.exec(path) ?? []
    loaded.push(name ?? path.replace(/.*node_modules\//, '/'))
    if (name === undefined) continue
    const code = await readFile(path, 'utf8')
    // The bundler names each source in a comment.
    for (const [, source] of code.matchAll(/^\/\/ ((?:\.\.\/base\/)?src\/\S+)$/gm)) loaded.push(join(folder ?? '', source ?? ''))
    if (/[\u{100}-\u{10ffff}]/u.test(code)) wide.push(`${folder}: ${basename(path)}`)
  }
  expect(loaded).toEqual(expect.arrayContaining(['dwcp/src/node/start-node.ts', 'cli/src/daemon/foreground.ts', '/valibot/dist/index.mjs']))
  for (const [what, pattern] of Object.entries(UNUSED))
    expect
      .soft(
        loaded.filter((one) => pattern.test(one)),
        what,
      )
      .toEqual([])
  expect(wide).toEqual([])
})
