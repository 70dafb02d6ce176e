// Tries the samples of docs/operating/run-behind-a-proxy.md as they are written. They have fixed ports, so
// `npm run test:newest -- proxies` runs this in a network of its own.
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import type { IncomingMessage } from 'node:http'
import { request } from 'node:https'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { buildProgram } from '@dwcp/program'
import { expect, onTestFinished, test, vi } from 'vitest'
import { WebSocket } from 'ws'
import { serveProgram } from '../src/index.js'
import { collect, startPair, WAIT } from './harness.js'
import type Shop from './shop.js'

const TLS = { servername: 'shop.example', rejectUnauthorized: false }
const host = 'shop.example'

function sampleOf(language: string): string {
  const page = readFileSync(join(import.meta.dirname, '../../../docs/operating/run-behind-a-proxy.md'), 'utf8')
  return page.split(`\`\`\`${language}\n`)[1]?.split('```')[0] ?? ''
}

/** Each writes its configuration into a folder, and returns its arguments. */
const PROXIES = {
  nginx(folder: string): string[] {
    const words = 'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key.pem -out chain.pem -subj /CN=shop.example'
    execFileSync('openssl', words.split(' '), { cwd: folder, stdio: 'pipe' })
    const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((name) => `${name}_temp_path ${folder}/${name};`).join(' ')
    const sample = sampleOf('nginx').replaceAll('/etc/ssl/shop.example', folder)
    const main = `user root; daemon off; master_process off; pid ${folder}/pid; events {}`
    writeFileSync(join(folder, 'nginx.conf'), `${main} http { access_log off; ${paths}\n${sample}}`)
    return ['-e', 'stderr', '-c', join(folder, 'nginx.conf')]
  },
  caddy(folder: string): string[] {
    // Caddy signs the certificate itself, and asks nobody for one.
    writeFileSync(
      join(folder, 'Caddyfile'),
      `{\nadmin off\nlocal_certs\nskip_install_trust\nlog {\nlevel error\n}\n}\n${sampleOf('caddyfile')}`,
    )
    return ['run', '--config', join(folder, 'Caddyfile')]
  },
}

async function ask(path: string, body?: string): Promise<IncomingMessage> {
  const method = body === undefined ? 'GET' : 'POST'
  const sent = request(`https://127.0.0.1${path}`, { ...TLS, method, headers: { host }, agent: false }).end(body)
  onTestFinished(() => void sent.destroy())
  return (await once(sent, 'response'))[0]
}

async function enter(origin: string): Promise<WebSocket> {
  const socket = new WebSocket('wss://127.0.0.1/sockets', { ...TLS, headers: { host, origin } })
  await once(socket, 'open')
  onTestFinished(() => socket.terminate())
  return socket
}

test.runIf(process.env['DWCP_PROXIES'] === '1').each(['nginx', 'caddy'] as const)(
  'the sample for %s passes requests, sockets, feeds and streams on',
  { timeout: 240_000 },
  async (program) => {
    const pair = await startPair()
    onTestFinished(() => pair.close())
    await pair.a.run(await buildProgram(join(import.meta.dirname, 'shop.ts')), { id: 'shop', durable: true })
    const options = { listen: { port: 8080 }, hosts: [host], feeds: ['said'], sockets: { method: 'join' } }
    const gateway = await serveProgram(pair.a, 'shop', options)
    onTestFinished(() => gateway.close())
    const folder = mkdtempSync(join(tmpdir(), 'dwcp-proxy-'))
    const proxy = spawn(program, PROXIES[program](folder), { stdio: 'inherit', env: { PATH: process.env['PATH'], HOME: folder } })
    const ended = once(proxy, 'close')
    onTestFinished(async () => {
      proxy.kill('SIGKILL')
      await ended
      rmSync(folder, { recursive: true })
    })

    const body = 'x'.repeat(500_000)
    const answer = await vi.waitFor(() => ask('/', body), { ...WAIT, interval: 200 })
    expect(JSON.parse(await text(answer))).toEqual({ url: 'http://shop.example/', from: '127.0.0.1', length: body.length })

    await expect(enter('http://shop.example')).rejects.toThrow('403')
    const socket = await enter('https://shop.example')
    const stream = collect(await ask('/stream'))
    await expect.poll(stream, WAIT).toBe('open ')
    await pair.a.program<Shop>('shop').say('one ')
    const feed = collect(await ask('/feeds/said'))
    const frames: string[] = []
    socket.on('message', (data: Buffer) => frames.push(String(data)))
    socket.send('two')
    // None of the three has ended, so a proxy that waits for more holds these back.
    await expect.poll(() => frames, WAIT).toContain('two')
    await expect.poll(feed, WAIT).toContain('data: "two"')
    await expect.poll(stream, WAIT).toBe('open one two')
  },
)
