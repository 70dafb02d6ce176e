import { mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { inspect } from 'node:util'
import { eventually } from '@dwcp/compliance'
import { type DwcpNode, type LogLine, type LogOptions, SECRETS_PREFIX, startNode } from '@dwcp/core/internal'
import { loadWorkload } from '@dwcp/core/samples'
import type { Logger } from '@dwcp/interface'
import { buildProgram } from '@dwcp/program'
import { beforeAll, expect, onTestFinished, test } from 'vitest'
import type { BackupReport } from '../src/internal.ts'
import type Greeter from './greeter.ts'
import { Members } from './members.ts'

const LONG = { timeout: 180_000 }
const SECRET = 'sk-"live"-7f3a91c2e5b8'
const NEEDLE = '7f3a91c2e5b8'
const reversed = (text: string): string => text.split('').toReversed().join('')

let module: Uint8Array
beforeAll(async () => {
  module = await buildProgram(new URL('greeter.ts', import.meta.url), { maxSteps: 1_000_000 })
}, 60_000)

function classFrom(home: string, source: string): Promise<Uint8Array> {
  writeFileSync(join(home, 'class.ts'), source)
  return buildProgram(join(home, 'class.ts'))
}

async function linesOf(node: DwcpNode, workload: string, options?: LogOptions): Promise<LogLine[]> {
  const lines: LogLine[] = []
  for await (const line of node.logs(workload, options)) lines.push(line)
  return lines
}

function filesWith(directory: string, text: string): string[] {
  const has = (file: string): boolean => {
    try {
      return readFileSync(join(directory, file)).includes(text)
    } catch {
      return false
    }
  }
  return readdirSync(directory, { recursive: true, encoding: 'utf8' }).filter(has)
}

test('without a group, a class has its env from the constructor on, through changes, upgrades, a move and a restart', LONG, async () => {
  const { home } = new Members()
  const start = async (id: string, join_?: DwcpNode): Promise<DwcpNode> => {
    const node = await startNode({ id, dataDirectory: join(home, id), plaintext: true, join: join_ ? [join_.address] : [] })
    onTestFinished(() => node.close())
    return node
  }
  const a = await start('a')
  let b = await start('b', a)
  const room = a.program<Greeter>('room')
  await a.run(await classFrom(home, 'export default class { read() { return "old" } }'), { id: 'room', durable: true, env: { A: '1' } })
  expect((await b.env.setSecrets('room', { KEY: SECRET })).notes).toEqual(['the class of room does not import env'])
  expect(filesWith(home, NEEDLE)).toEqual([])

  await b.fleet.upgrade('room', module, { env: { B: '2' } })
  expect(await room.atStart()).toEqual({ A: '1', B: '2', KEY: SECRET })
  const { names, notes } = await b.env.set('room', { A: null, C: 'ü\n3', KEY: 'hidden' })
  expect(names.map(({ name, source }) => `${name} ${source}`)).toEqual(['B setting', 'C setting', 'KEY secret'])
  expect(notes).toEqual(['the class still reads KEY from its secret'])
  await expect(b.env.set('room', { D: 'x'.repeat(65_530) })).rejects.toThrow('65536 are allowed')
  await a.upgrade('room', module)
  await a.migrate('room', 'b')
  await b.close()
  b = await start('b', a)
  expect(await room.read()).toEqual({ B: '2', C: 'ü\n3', KEY: SECRET })
  await a.env.setSecrets('room', { KEY: null })
  await a.env.set('room', { KEY: 'plain' }, { replace: true })
  expect(await room.read()).toEqual({ KEY: 'plain' })

  await a.run(module, { id: 'many', shards: 3, on: 'b', env: { A: '1' } })
  await a.env.set('many', { B: '2' })
  await a.env.setSecrets('many', { KEY: 'k' })
  for (const object of 'abcdefgh') expect(await a.program<Greeter>('many', object).read()).toEqual({ A: '1', B: '2', KEY: 'k' })
  await expect(a.run(await loadWorkload('kv'), { id: 'kv', env: { A: '1' } })).rejects.toThrow('kv cannot have an env')
  await expect(a.env.set('nothing', {})).rejects.toMatchObject({ code: 'ERR_CORE_UNKNOWN_WORKLOAD' })
})

test('a secret is in no spec, log, audit record, answer or program of another tenant, and its key in no store', LONG, async () => {
  const members = new Members('a', 'b', 'c')
  const said: unknown[] = []
  const note = (...values: unknown[]): void => void said.push(values)
  const logger: Logger = { debug: note, info: note, warn: note, error: note }
  const all = [await members.start('a', { logger }), await members.start('b', { logger }), await members.start('c', { logger })] as const
  const [{ control, node }, b] = all
  await eventually(() => expect(node.fleet.nodes().filter(({ kinds }) => kinds)).toHaveLength(3))
  const call = async (name: string, args: Record<string, unknown>, tenant?: string): Promise<unknown> => {
    const answer = await node.operations.call(name, args, tenant ? { role: 'admin', tenant } : {}).catch((error: unknown) => error)
    said.push(answer)
    return answer
  }
  const specs = (GREETING: string) =>
    ['bank/app', 'shop/app'].map((name) => ({ kind: 'workload', name, program: module, env: { GREETING } }) as const)
  await control.apply(['bank', 'shop'].map((name) => ({ kind: 'tenant', name })))
  await call('secret.set', { workload: 'bank/app', secrets: { KEY: SECRET } }, 'bank')
  const keys = all.map((one) => readFileSync(join(members.home, one.node.id, 'secrets/keys'), 'utf8').trim())
  expect([new Set(keys).size, statSync(join(members.home, 'b/secrets/keys')).mode & 0o777]).toEqual([1, 0o600])
  expect(filesWith(members.home, NEEDLE)).toEqual([])

  await control.apply(specs('hello'), { wait: true })
  const bank = node.program<Greeter>('bank/app')
  const shop = node.program<Greeter>('shop/app')
  expect(await bank.atStart()).toEqual({ GREETING: 'hello', KEY: SECRET })
  expect(await shop.atStart()).toEqual({ GREETING: 'hello' })
  await control.apply(specs('hi'), { wait: true })
  await eventually(async () => expect(await shop.read()).toEqual({ GREETING: 'hi' }))

  said.push(await bank.blab().catch((error: unknown) => error))
  for (const secrets of [
    SECRET,
    [SECRET],
    { KEY: [SECRET] },
    { KEY: { value: SECRET } },
    { [SECRET]: 'KEY' },
    { KEY: SECRET.repeat(9999) },
  ])
    expect(await call('secret.set', { workload: 'bank/app', secrets })).toBeInstanceOf(Error)
  expect(await call('secret.delete', { workload: 'bank/app', names: [SECRET] })).toBeInstanceOf(Error)
  await call('secret.set', { workload: 'bank/app', secrets: { KEY: SECRET }, dryRun: true })
  for (const name of ['env.list', 'logs.read']) {
    await call(name, { workload: 'bank/app' }, 'bank')
    expect(await call(name, { workload: 'bank/app' }, 'shop')).toMatchObject({ code: 'ERR_CORE_UNKNOWN_WORKLOAD' })
  }
  // An entry that is copied to another name does not open.
  const store = await control.store
  await store.put(`${SECRETS_PREFIX}shop/app`, (await store.get(`${SECRETS_PREFIX}bank/app`))?.value ?? '')
  await eventually(async () => expect(inspect(await linesOf(b.node, 'shop/app'))).toContain('belongs to another workload'))
  said.push(await shop.read(), await linesOf(b.node, 'bank/app'))
  for (const name of ['status', 'fleet', 'spec.list', 'audit.list']) expect(await call(name, {})).not.toBeInstanceOf(Error)
  await call('explain', { name: 'bank/app' })
  const stored = (await store.range({ prefix: 'dwcp/' })).entries.map(({ key, value }) => key + Buffer.from(value).toString('latin1'))
  const text = inspect([said, stored], { depth: 20, maxArrayLength: null, maxStringLength: null })
  for (const shown of ['key=[secret KEY]', '[secret KEY] was refused', 'secret.set', 'an effect was refused']) expect(text).toContain(shown)
  for (const hidden of [NEEDLE, keys[0]]) expect(text.includes(hidden ?? '')).toBe(false)
  // This is what the guide says: once a class has it, it lies with the workload's state.
  const places = new Set(filesWith(members.home, NEEDLE).map((file) => file.split('/')[1]))
  expect([...places].filter((place) => place !== 'baselines')).toEqual(['durable'])
  expect(filesWith(members.home, keys[0] ?? '').toSorted()).toEqual(['a/secrets/keys', 'b/secrets/keys', 'c/secrets/keys'])

  await control.delete('bank/app', { wait: true })
  await call('spec.delete', { kind: 'tenant', name: 'bank' })
  expect(JSON.parse(Buffer.from((await store.get(`${SECRETS_PREFIX}bank/app`))?.value ?? '').toString())).toEqual({
    KEY: { setMs: expect.any(Number) },
  })
})

test('the key of the secrets enters a backup only under its passphrase', LONG, async () => {
  const old = new Members('a')
  const { node } = await old.start('a')
  const from = join(old.home, 'sealed')
  const plain = join(old.home, 'plain')
  const passphraseFile = join(old.home, 'passphrase')
  writeFileSync(passphraseFile, 'correct horse battery\n')
  await node.env.setSecrets('room', { KEY: SECRET })
  const key = readFileSync(join(old.home, 'a/secrets/keys'), 'utf8').trim()
  const { leftOut } = (await node.operations.call('backup.run', { to: plain })) as BackupReport
  expect(leftOut).toContain('the key of the secrets, since no passphrase was given')
  await node.operations.call('backup.run', { to: from, passphraseFile })
  await node.operations.call('backup.drill', { from, passphraseFile })
  for (const place of [from, plain]) expect([...filesWith(place, key), ...filesWith(place, NEEDLE)]).toEqual([])

  const { node: whole } = await new Members('x').start('x')
  writeFileSync(join(old.home, 'wrong'), 'incorrect horse battery\n')
  const order = { from, isConfirmed: true }
  await expect(whole.operations.call('backup.restore', { ...order, passphraseFile: join(old.home, 'wrong') })).rejects.toThrow('passphrase')
  expect(await whole.operations.call('backup.restore', { ...order, passphraseFile })).not.toHaveProperty('note')
  await whole.run(module, { id: 'room' })
  expect(await whole.program<Greeter>('room').isKey(reversed(SECRET))).toBe(true)

  const { node: keyless } = await new Members('y').start('y')
  expect(((await keyless.operations.call('backup.restore', { ...order, from: plain })) as BackupReport).note).toContain(
    'the backup lacks their key',
  )
  await keyless.run(module, { id: 'room' })
  await eventually(async () => expect((await linesOf(keyless, 'room'))[0]?.text).toContain('y cannot open the secret KEY of room'))
  const problems = async () => ((await keyless.operations.call('status', {})) as { problems: object[] }).problems
  await eventually(async () => expect(await problems()).toContainEqual(expect.objectContaining({ kind: 'env', workload: 'room' })))
  await keyless.env.setSecrets('room', { KEY: 'new' })
  expect(await keyless.program<Greeter>('room').atStart()).toEqual({ KEY: 'new' })
  await eventually(async () => expect(await problems()).not.toContainEqual(expect.objectContaining({ kind: 'env' })))
})

test('a follower on another node gets each line once and in order, through a move, an upgrade, a trap and a replay', LONG, async () => {
  const members = new Members('a', 'b', 'c')
  const [a, b, c] = await members.three()
  await a.node.run(module, { id: 'room', durable: { replicas: 0 } })
  const lobby = c.node.program<Greeter>('room', 'lobby')
  const followed: LogLine[] = []
  const stop = new AbortController()
  const following = (async () => {
    for await (const line of c.node.logs('room', { follow: true, signal: stop.signal })) followed.push(line)
  })()
  const expected: string[] = []
  const say = async (text: string, level: LogLine['level'], node: string): Promise<void> => {
    await lobby.say(text, level)
    expected.push(`${node} ${level} lobby ${text}`)
  }
  const shown = (lines: readonly LogLine[]): string[] =>
    lines.map(({ level, node, object, text }) => `${node} ${level} ${object} ${text.replace(/.*too long without waiting[^]*/, 'stopped')}`)
  const beforeMs = Date.now()
  await say('one', 'debug', 'a')
  await a.node.migrate('room', 'b')
  await say('[error "x"] two', 'info', 'b')
  await b.node.upgrade('room', module)
  await say('three', 'warn', 'b')
  // The trap undoes the first call too if it has come in the same slice, and that is then run again.
  await Promise.all([say('beside the loop', 'info', 'b'), expect(lobby.spin()).rejects.toThrow('too long')])
  await eventually(() =>
    expect(shown(followed).toSorted()).toEqual([...expected, 'b info lobby before the loop', 'b error  stopped'].toSorted()),
  )
  expected.splice(0, Number.POSITIVE_INFINITY, ...shown(followed))
  await c.node.program<Greeter>('room', 'hall').later('four')
  expected.push('b info hall four')
  await eventually(() => expect(shown(followed)).toEqual(expected))
  await b.node.close()
  await members.start('b', { peers: { a: a.node.address, c: c.node.address } })
  await say('five', 'error', 'b')
  await eventually(() => expect(shown(followed)).toEqual(expected))
  stop.abort(new Error('enough'))
  await expect(following).rejects.toThrow('enough')

  await c.node.fleet.end('room')
  await eventually(async () => expect(await linesOf(a.node, 'room')).toEqual(followed.toSorted((one, other) => one.timeMs - other.timeMs)))
  expect(followed.every(({ timeMs }) => Math.abs(timeMs - beforeMs) < 180_000)).toBe(true)
  const texts = async (options: LogOptions): Promise<string[]> => (await linesOf(a.node, 'room', options)).map(({ text }) => text)
  expect(await texts({ object: 'hall' })).toEqual(['four'])
  expect(await texts({ object: 'lobby', level: 'warn' })).toEqual(['three', 'five'])
  expect(await texts({ sinceMs: followed.at(-1)?.timeMs })).toEqual(['five'])
  expect(await texts({ limit: 2 })).toEqual(['four', 'five'])
  await expect(linesOf(a.node, 'rooom')).rejects.toMatchObject({ code: 'ERR_CORE_UNKNOWN_WORKLOAD' })
})

test('a log is bounded, keeps its newest lines, and bears a torn file and a lost folder', LONG, async () => {
  const { home } = new Members()
  const start = (): Promise<DwcpNode> => startNode({ id: 'a', dataDirectory: home, plaintext: true })
  const files = (): string[] =>
    readdirSync(join(home, 'logs'), { recursive: true, encoding: 'utf8' })
      .map((file) => join(home, 'logs', file))
      .filter((file) => statSync(file).isFile())
  {
    await using node = await start()
    await node.run(module, { id: 'room', durable: true })
    for (let round = 0; round < 8; round++) await node.program<Greeter>('room').flood(500)
    await node.program<Greeter>('room').say('y'.repeat(10_000))
    await eventually(async () => expect((await linesOf(node, 'room', { limit: 1 }))[0]?.text).toMatch(/^y{4096}$/))
    expect((await linesOf(node, 'room', { limit: 10_000 })).length).toBeGreaterThan(500)
    expect(files().reduce((sum, file) => sum + statSync(file).size, 0)).toBeLessThanOrEqual(2 << 20)
  }
  writeFileSync(files().toSorted().at(-1) ?? '', '{"timeMs":1', { flag: 'a' })
  await using node = await start()
  const last = async (): Promise<string[]> => (await linesOf(node, 'room', { limit: 2 })).map(({ text }) => text.slice(0, 5))
  await node.program<Greeter>('room').say('again')
  await eventually(async () => expect(await last()).toEqual(['yyyyy', 'again']))
  rmSync(join(home, 'logs'), { recursive: true })
  mkdirSync(join(home, 'logs'))
  await eventually(async () => {
    await node.program<Greeter>('room').say('anew')
    expect(await last()).toContain('anew')
  })
})

test('each tenant has its own key, and a node that is reserved for one gives up the others', LONG, async () => {
  const members = new Members('a')
  const a = await members.start('a')
  const b = await members.start('b')
  await eventually(() => a.node.group.reconfigure({ addLearners: ['b'] }))
  const keysOn = (id: string): string[] =>
    readFileSync(join(members.home, id, 'secrets/keys'), 'utf8')
      .trim()
      .split('\n')
  await a.control.apply([
    { kind: 'tenant', name: 'bank' },
    { kind: 'tenant', name: 'shop' },
  ])
  for (const name of ['bank/vault', 'bank/till', 'shop/cart']) await a.node.env.setSecrets(name, { KEY: SECRET })
  await eventually(() => expect(keysOn('b')).toHaveLength(2))
  const [ofBank] = keysOn('a')

  await a.control.apply([{ kind: 'node', name: 'b', tenant: 'bank' }])
  await eventually(() => expect(keysOn('b')).toEqual([ofBank]))
  await b.node.env.setSecrets('door', { KEY: SECRET })
  await eventually(() => expect([keysOn('a').length, keysOn('b')]).toEqual([3, [ofBank]]))
  for (const name of ['bank/vault', 'shop/cart', 'door'])
    for (const { node } of [a, b]) expect(await node.env.hasSecret?.(name, 'KEY', SECRET, AbortSignal.timeout(10_000))).toBe(true)
  expect(keysOn('b')).toEqual([ofBank])
})
