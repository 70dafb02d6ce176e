// The built @dwcp/client on each runtime that this host has. Bun and Deno are used if they are on the PATH.
import { execFile, spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { cpSync, mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { startNode } from '@dwcp/core'
import { manage } from '@dwcp/core/manage'
import { addTokenOperations, serveApi } from '@dwcp/gateway'
import { reservePort } from '@dwcp/sim'
import { beforeAll, expect, test } from 'vitest'
import { hasChromium, launchChromium } from './chromium.ts'

const distOf = (folder: string): string => join(import.meta.dirname, '..', '..', folder, 'dist')
const home = mkdtempSync(join(tmpdir(), 'dwcp-runtimes-'))
const DIGEST = createHash('sha256').update('image').digest('hex')
const EXPECTED = ['running', 'state', 'ERR_CORE_OPERATION', 'ERR_CLIENT_UNREACHABLE', DIGEST]
let programOf: (entry: string, name: string) => string
let url: string

beforeAll(async () => {
  const node = await startNode({ id: 'a', dataDirectory: join(home, 'a'), plaintext: true, group: { members: ['a'] } })
  addTokenOperations(node)
  const api = await serveApi(node)
  const { token } = await manage(node).call('token.create', { name: 'ci', role: 'deployer' })
  const dead = `http://127.0.0.1:${await reservePort()}`
  url = api.url
  // This node runs no machines, so it refuses the upload, of which only the digest is looked at.
  programOf = (entry, name) => `(async () => {
    const { connect } = await import('${entry}')
    let body
    const fleet = connect({ urls: ['${dead}', '${url}'], token: '${token}', fetch: (url, init) => ((body = init.body), fetch(url, init)) })
    // A browser has six connections to a host.
    const waits = Array.from({ length: 8 }, () => fleet.programs.get('${name}').waitFor('running', { timeoutMs: 30_000 }))
    await fleet.programs.create({ name: '${name}', program: 'kv' })
    const seen = [...new Set(await Promise.all(waits))]
    for await (const { kind } of fleet.events()) if (seen.push(kind)) break
    await fleet.call('fleet', { colour: 1 }).catch(({ code }) => seen.push(code))
    await connect({ urls: '${dead}' }).programs.get('${name}').end().catch(({ code }) => seen.push(code))
    await fleet.upload(new Blob(['image'])).catch(() => seen.push(JSON.parse(body).digest))
    await fleet.close()
    return seen
  })()`
  return async () => {
    await api.close()
    await node.close()
    rmSync(home, { recursive: true, force: true })
  }
})

test('with its one dependency it has less than 1 MB', () => {
  const files = ['client', 'interface'].flatMap((one) => readdirSync(distOf(one)).map((name) => join(distOf(one), name)))
  expect(files.reduce((sum, file) => sum + statSync(file).size, 0)).toBeLessThan(950_000)
})

/** Makes an application that has copies of both packages, since Deno does not follow the links of the workspace. */
function installed(name: string): string {
  const folder = join(home, name)
  for (const one of ['client', 'interface'])
    for (const part of ['dist', 'package.json'])
      cpSync(join(distOf(one), '..', part), join(folder, 'node_modules', '@dwcp', one, part), { recursive: true })
  writeFileSync(join(folder, 'package.json'), JSON.stringify({ dependencies: { '@dwcp/client': '*' } }))
  return folder
}

for (const [command = '', ...flags] of [['node'], ['bun', '--no-install'], ['deno', 'run', '--allow-read', '--allow-net=127.0.0.1']])
  test.skipIf(spawnSync(command, ['--version']).status !== 0)(`it manages a fleet on ${command}`, async () => {
    const cwd = installed(command)
    writeFileSync(join(cwd, 'main.mjs'), `console.log(JSON.stringify(await ${programOf('@dwcp/client', command)}))`)
    const env = { ...process.env, DENO_NO_UPDATE_CHECK: '1', DO_NOT_TRACK: '1' }
    const { stdout } = await promisify(execFile)(command, [...flags, 'main.mjs'], { cwd, env })
    expect(JSON.parse(stdout)).toEqual(EXPECTED)
  })

test.skipIf(!hasChromium)('it manages a fleet from a page at the origin of the API, without a bundler', async () => {
  await using browser = await launchChromium()
  const page = await browser.newPage()
  const imports = { '@dwcp/interface': '/files/interface/index.js', '@dwcp/interface/internal': '/files/interface/internal.js' }
  const body = `<script type="importmap">${JSON.stringify({ imports })}</script>`
  await page.route(`${url}/files/**`, (route) => {
    const [folder = '', file] = new URL(route.request().url()).pathname.split('/').slice(2)
    return route.fulfill(file === undefined ? { body, contentType: 'text/html' } : { path: join(distOf(folder), file) })
  })
  await page.goto(`${url}/files/page`)
  expect(await page.evaluate(programOf('/files/client/index.js', 'page'))).toEqual(EXPECTED)
})
