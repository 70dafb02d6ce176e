// Tries each operation, call between nodes, channel and port as each kind of caller. What has no row in rows.ts fails it.
import { execFile, execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { chmodSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import { type AddressInfo, connect } from 'node:net'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { createTransport } from '../../packages/amst/src/index.ts'
import { FleetCalls } from '../../packages/dwcp/src/fleet/fleet-calls.ts'
import { type DwcpNode, ROLES, type Role } from '../../packages/dwcp/src/internal.ts'
import { createPeerList } from '../../packages/dwcp/src/links/peer-directory.ts'
import { PEER_CALLS as ANSWERED } from '../../packages/dwcp/src/operations/table.ts'
import { type DwcpError, systemClock } from '../../packages/interface/src/index.ts'
import { reservePort } from '../../packages/sim/src/reserve-port.ts'
import { root } from '../workspace.mjs'
import { type Listening, listeningOf } from './listening.ts'
import { MESSAGES, OBJECTS, OF_TENANTS, OPERATIONS, PEER_CALLS, SOCKETS, VAULT, VAULT_KEY } from './rows.ts'
import { defineMachine, hasQemu, openStage, type Peer, PRIVATE, type Stage, VAULT_SOURCE } from './stage.ts'

/** A strict call with this argument passes the check of its caller, and then fails without an effect. */
const HARMLESS = { noSuchArgument: true }
const NOISE = Buffer.alloc(64, 1)
const MAIN = join(root, 'packages/cli/dist/main.js')
let stage: Stage

beforeAll(async () => {
  stage = await openStage()
  return () => stage.close()
}, 180_000)

const codeOf = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => 'done',
    (error: { code?: string; message: string }) => error.code ?? error.message,
  )

async function tokenOf(role: Role, tenant?: string): Promise<{ name: string; token: string }> {
  const name = `${role}-${crypto.randomUUID()}`
  return (await stage.node.operations.call('token.create', { name, role, tenant })) as { name: string; token: string }
}

async function post(token: string | undefined, path: string, body: unknown): Promise<{ status: number; text: string }> {
  const headers = token === undefined ? {} : { authorization: `Bearer ${token}` }
  const response = await fetch(`${stage.api}/v1/${path}`, { method: 'POST', headers, body: JSON.stringify(body) })
  return { status: response.status, text: await response.text() }
}

/** Gives the names for which `outcomeOf` is each outcome. */
async function sortedBy(names: readonly string[], outcomeOf: (name: string) => unknown): Promise<Record<string, string[]>> {
  const sorted: Record<string, string[]> = {}
  for (const name of names) (sorted[String(await outcomeOf(name))] ??= []).push(name)
  return sorted
}

async function expectVaultUntouched(): Promise<void> {
  expect(await stage.node.programs.call({ workload: VAULT }, 'read', [])).toEqual([PRIVATE, PRIVATE, PRIVATE])
  expect(Buffer.from((await (await stage.node.kv).get(VAULT_KEY))?.value ?? []).toString()).toBe(PRIVATE)
}

describe('the API', () => {
  const names = Object.keys(OPERATIONS)
  const callers = [undefined, 'shop'].flatMap((tenant) => ROLES.map((role) => ({ role, tenant })))

  test('each operation has a row', () => {
    expect(
      stage.node.operations
        .list()
        .map(({ name }) => name)
        .toSorted(),
    ).toEqual(names.toSorted())
  })

  test.each(callers)('the role $role, with the tenant $tenant, may call what its rows say, and nothing else', async ({ role, tenant }) => {
    const { token } = await tokenOf(role, tenant)
    const may = (name: string): boolean =>
      ROLES.slice(0, ROLES.indexOf(role) + 1).some((one) => one === OPERATIONS[name]) && (tenant === undefined || name in OF_TENANTS)
    const statusOf = async (name: string): Promise<number> => (await post(token, `strict/${name}`, HARMLESS)).status
    expect(await sortedBy(names, statusOf)).toEqual(await sortedBy(names, (name) => (may(name) ? 400 : 403)))
    expect((await post(token, `workloads/${encodeURIComponent(VAULT)}/calls/read`, [])).status).toBe(role === 'viewer' ? 403 : 200)
  })

  test('a caller without a token, or with a revoked one, may call nothing', async () => {
    const { name, token } = await tokenOf('admin')
    expect((await post(token, 'status', {})).status).toBe(200)
    await stage.node.operations.call('token.revoke', { name })
    const paths = [...names, 'workloads/vault/calls/read', 'workloads/vault/requests']
    // The node answers 429 to those who show many unknown tokens.
    const isRefused = (shown?: string) => async (path: string) => [401, 429].includes((await post(shown, path, HARMLESS)).status)
    for (const shown of [undefined, token]) expect(await sortedBy(paths, isRefused(shown))).toEqual({ true: paths })
    expect((await fetch(`${stage.api}/metrics`)).status).toBe(401)
  })

  test('the admin of another tenant sees and changes nothing of this one', async () => {
    const { token } = await tokenOf('admin', 'bank')
    const calls = { ...OF_TENANTS, [`workloads/${encodeURIComponent(VAULT)}/calls/write`]: ['stolen'] }
    for (const [path, args] of Object.entries(calls)) {
      const { status, text } = await post(token, path, args)
      expect(text, path).not.toMatch(status === 200 ? /shop/ : PRIVATE)
      // Arguments that are refused for their form would show nothing.
      // The tests of the client try what answers only with events.
      if (!text.includes('answers only with events')) expect(text, path).not.toContain('ERR_CORE_OPERATION')
    }
    await expectVaultUntouched()
  })

  test('no role calls a method that its class keeps to itself', async () => {
    const { token } = await tokenOf('admin')
    expect((await post(token, `workloads/${encodeURIComponent(VAULT)}/calls/empty`, [])).status).toBeGreaterThanOrEqual(400)
    await expectVaultUntouched()
  })
})

async function transportOf(peer: Peer, node: DwcpNode) {
  const directory = createPeerList({ [node.id]: node.address })
  return createTransport({ self: peer, directory, dialTimeoutMs: 2000, ...(await stage.securityOf(peer)) })
}

describe('other nodes', () => {
  const kinds = Object.keys(PEER_CALLS)

  test('each call between nodes has a row', () => {
    expect([...ANSWERED.keys()].toSorted()).toEqual(kinds.toSorted())
  })

  test.each([
    ['trusted', 'solo', 'ERR_CORE_OPERATION'],
    ['trusted', 'node', 'ERR_CORE_NO_MEMBER'],
    ['untrusted', 'solo', 'ERR_CORE_DENIED'],
    ['untrusted', 'node', 'ERR_CORE_DENIED'],
  ] as const)('the %s peer of %s may make the calls of its rows', async (peer, target, otherwise) => {
    const node = stage[target]
    await using transport = await transportOf(peer, node)
    using calls = new FleetCalls({
      transport,
      clock: systemClock,
      maxModuleBytes: 0,
      isGone: () => false,
      authorize: () => undefined,
      requirePeer: () => undefined,
    })
    const outcomeOf = (kind: string): Promise<string> => codeOf(calls.call(node.id, { kind, isStrict: true, ...HARMLESS } as never))
    const expected = (kind: string): string => (PEER_CALLS[kind] === 'fleet' ? 'ERR_CORE_OPERATION' : otherwise)
    expect(await sortedBy(kinds, outcomeOf)).toEqual(await sortedBy(kinds, expected))
  })

  test.each(['revoked', 'stranger'] as const)('the %s peer gets no session', async (peer) => {
    await using transport = await transportOf(peer, stage.node)
    // The transport tries again until its time is up, and then names the last refusal.
    await expect(transport.sendObject(stage.node.id, 'probe', NOISE, { class: 'sync' })).rejects.toThrow(
      /cannot be reached.*(trust|revoked|certificate|TLS)/,
    )
  })
})

describe('the channels between nodes', () => {
  /** Sends the node all that a member has sent it, and noise on each channel. @returns what comes back from then on. */
  async function imitateMember(peer: Peer): Promise<{ channel: string; text: string }[]> {
    const { node, tap } = stage
    const transport = await transportOf(peer, node)
    onTestFinished(() => transport.close())
    const heard: { channel: string; text: string }[] = []
    const hear = (channel: string, bytes: Uint8Array): void => void heard.push({ channel, text: Buffer.from(bytes).toString('latin1') })
    for (const channel of Object.keys(MESSAGES)) transport.receive(channel, (_, payload) => hear(channel, payload))
    for (const channel of Object.keys(OBJECTS))
      transport.receiveObject(channel, async (_, { stream }) => {
        for await (const piece of stream) hear(channel, piece)
      })
    await transport.sendObject(node.id, 'probe', NOISE, { class: 'sync' })
    const sent = tap.messages.filter(({ from, to }) => from === 'member' && to === node.id)
    for (const { channel, payload } of [...sent, ...Object.keys(MESSAGES).map((one) => ({ channel: one, payload: NOISE }))])
      await expect.poll(() => transport.send(node.id, channel, payload)).toBe(true)
    return heard
  }

  beforeAll(async () => {
    const { folder, node, program } = stage
    const member = await stage.start('member', { join: [node.address], group: { members: [] }, membership: join(folder, 'member') })
    const whenReady = (step: () => Promise<unknown>): Promise<void> => vi.waitFor(async () => void (await step()), 60_000)
    await whenReady(() => node.operations.call('group.reconfigure', { learn: ['member'] }))
    await whenReady(() => member.run(program, { id: 'sent', durable: { replicas: 1 } }))
    await node.operations.call('state.write', { map: 'shop', key: 'iban', value: PRIVATE })
    await member.programs.call({ workload: VAULT }, 'read', [])
    await member.programs.call({ workload: VAULT }, 'write', ['of the member'])
    await node.programs.call({ workload: VAULT }, 'write', [PRIVATE])
    await member.migrate('sent', node.id)
    if (!hasQemu) return
    await node.run({ machine: 'vm' }, { id: 'vm', durable: { replicas: 0 } })
    await node.end('vm')
  }, 180_000)

  test('each channel has a row', () => {
    expect([...stage.tap.ofMessages].filter((channel) => !(channel in MESSAGES))).toEqual([])
    expect([...stage.tap.ofObjects].filter((channel) => !(channel in OBJECTS))).toEqual([])
  })

  test('an untrusted peer that sends what a member has sent learns nothing private, and changes nothing', async () => {
    const { node } = stage
    const describeNode = async (): Promise<unknown> => {
      const { group, workloads } = (await node.operations.call('status')) as { group: object; workloads: { id: string; epoch: number }[] }
      return [group, workloads.map(({ id, epoch }) => [id, epoch])]
    }
    const before = await describeNode()
    const heard = await imitateMember('untrusted')
    await expect.poll(() => heard.map(({ text }) => text).join()).toContain('takes no requests from untrusted')
    await expectVaultUntouched()
    expect(await describeNode()).toEqual(before)
    // The same messages work for a trusted peer, so the refusals are not due to their form.
    const ofTrusted = await imitateMember('trusted')
    await expect.poll(() => ofTrusted.map(({ text }) => text).join()).toContain(PRIVATE)
    expect(heard.filter(({ channel, text }) => MESSAGES[channel] === 'closed' || text.includes(PRIVATE))).toEqual([])
  })

  test.runIf(hasQemu)('an untrusted peer gets no object to the node', async () => {
    await using transport = await transportOf('untrusted', stage.node)
    const outcomeOf = (channel: string): Promise<string> =>
      transport.sendObject(stage.node.id, channel, NOISE, { class: 'sync' }).then(
        () => 'taken',
        (error: DwcpError) => (error.details['peerCode'] === 'ERR_CORE_DENIED' ? 'denied' : 'refused'),
      )
    const channels = Object.keys(OBJECTS)
    expect(await sortedBy(channels, outcomeOf)).toEqual(await sortedBy(channels, (channel) => OBJECTS[channel]))
  })
})

describe.runIf(hasQemu)('a node without options', () => {
  const home = mkdtempSync(join(tmpdir(), 'dwcp-access-'))
  const directory = join(home, 'own', 'dwcp', 'a')
  const monitor = join(home, 'own', 'monitor')
  const optionsOf = (user: string) => ({ env: { ...process.env, XDG_STATE_HOME: join(home, user) } })
  /** A user is told by the key in its home. @returns all that the command prints. */
  const dwcp = (user: string, ...words: string[]): Promise<string> =>
    new Promise((resolve) => execFile(process.execPath, [MAIN, ...words], optionsOf(user), (_, ...printed) => resolve(printed.join(''))))
  let sockets: readonly Listening[]
  let port: number

  beforeAll(async () => {
    chmodSync(home, 0o755)
    const machines = defineMachine(home, { args: ['-monitor', `unix:${monitor},server=on,wait=off`] })
    const words = ['node', '--node-id', 'a', '--listen', `127.0.0.1:${(port = await reservePort())}`, '--machines', machines]
    const child = spawn(process.execPath, [MAIN, ...words], { ...optionsOf('own'), stdio: 'pipe' })
    await once(child.stdout, 'data')
    expect(await dwcp('own', 'start', VAULT_SOURCE, '--durable')).toContain('runs')
    expect(await dwcp('own', 'call', 'vault', 'write', PRIVATE)).not.toContain('ERR_')
    expect(await dwcp('own', 'start', '--machine', 'vm')).toContain('runs')
    const [machine = ''] = readdirSync(join(directory, 'machines'))
    sockets = [child.pid ?? 0, Number(readFileSync(join(directory, 'machines', machine, 'pid'), 'utf8'))].flatMap(listeningOf)
    return async () => {
      await dwcp('own', 'end', 'vm', '--yes')
      child.kill()
      await once(child, 'close')
      rmSync(home, { recursive: true, force: true })
    }
  }, 180_000)

  test('listens only on loopback, and on nothing without a row', () => {
    const names = sockets.map((one) =>
      one.kind === 'unix' ? basename(one.path) : one.isOnLoopback && one.port === port ? one.kind : JSON.stringify(one),
    )
    expect(names.toSorted()).toEqual(SOCKETS.toSorted())
  })

  test('its port lets its own user in, and no other', async () => {
    const call = ['call', 'vault', 'read', '--nodes', `127.0.0.1:${port}`]
    expect(await dwcp('own', ...call)).toContain(PRIVATE)
    expect(await dwcp('other', ...call)).toContain("does not have this user's key")
    expect(await dwcp('other', ...call, '--plaintext')).toContain('ERR_AMST_')
  })

  test.runIf(process.getuid?.() === 0)('another user opens none of its sockets in the file system', async () => {
    const script = `require('node:net').connect(process.argv[1], process.exit).on('error', ({ code }) => console.log(code))`
    const files = readdirSync(home, { recursive: true, withFileTypes: true }).filter((one) => one.isSocket())
    expect(files).toHaveLength(sockets.filter(({ kind }) => kind === 'unix').length)
    for (const path of files.map(({ name, parentPath }) => join(parentPath, name)))
      expect(execFileSync(process.execPath, ['-e', script, path], { uid: 65_534, gid: 65_534, encoding: 'utf8' }), path).toBe('EACCES\n')
  })

  test('its guest has no way to the host', async () => {
    const socket = connect(monitor)
    onTestFinished(() => void socket.destroy())
    let said = ''
    socket.on('data', (text) => (said += text)).write('info network\n')
    await expect.poll(() => said.match(/type=\w+|restrict=\w+/g)).toEqual(['type=user', 'restrict=on', 'type=nic'])
  })

  test('its class reaches neither an address that was not named nor a private method', async () => {
    let requests = 0
    await using server = createServer((_, response) => response.end(String(++requests))).listen(0, '127.0.0.1')
    await once(server, 'listening')
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
    expect(await dwcp('own', 'call', 'vault', 'get', url)).toContain('--allow-fetch')
    expect(requests).toBe(0)
    expect(await dwcp('own', 'call', 'vault', 'ask', 'vault', 'empty')).toContain('empty')
    expect(await dwcp('own', 'call', 'vault', 'read')).toContain(PRIVATE)
  })
})
