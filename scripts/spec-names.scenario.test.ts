// Gives the name of a spec to each command and each operation that takes a workload's. Both lists come from their tables, so a new one
// fails here until it has a case.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { beforeAll, expect, test, vi } from 'vitest'
import { createProgram } from '../packages/cli/src/program.ts'
import { run } from '../packages/cli/test/command-line.ts'
import { type Control, startControl } from '../packages/control/src/index.ts'
import { counter, TRAP } from '../packages/control/test/counter.ts'
import type Greeter from '../packages/control/test/greeter.ts'
import { foundCluster } from '../packages/dwcp/src/entries/security.ts'
import { type DwcpNode, startNode } from '../packages/dwcp/src/index.ts'
import { startFederation } from '../packages/federation/src/index.ts'
import { createApiClient } from '../packages/gateway/src/client.ts'
import { addTokenOperations, type Gateway, serveApi } from '../packages/gateway/src/index.ts'
import { buildProgram } from '../packages/program/src/index.ts'

const LONG = { timeout: 180_000 }
/** Its `count` goes from 3 to 2, which leaves the last of its workloads behind. */
const WEB = 'acme/web'
const ALL = [0, 1, 2].map((index) => `${WEB}-${index}`)
const REFUSAL = `${WEB} is a spec, and this takes one workload: name one of ${ALL.join(', ')}`
const EACH = new RegExp(ALL.join('[^]*'))

const folder = mkdtempSync(join(tmpdir(), 'dwcp-spec-names-'))
const directory = join(folder, 'a')
const backups = join(folder, 'backups')
const SOURCE = join(import.meta.dirname, '../packages/control/test/greeter.ts')
let node: DwcpNode
let control: Control
let api: Gateway
let program: Uint8Array
const tokens: Record<string, string> = {}
beforeAll(async () => {
  node = await startNode({ id: 'a', dataDirectory: directory, plaintext: true, control: true, group: { members: ['a'] } })
  control = startControl(node)
  addTokenOperations(node)
  await foundCluster(join(folder, 'identity'), { cluster: 'lab', nodeId: 'a' })
  const federation = await startFederation(node, control, { directory: join(folder, 'identity') })
  api = await serveApi(node)
  program = await buildProgram(SOURCE)
  await control.apply(['acme', 'other'].map((name) => ({ kind: 'tenant', name })))
  for (const [name, more] of Object.entries({ admin: {}, acme: { tenant: 'acme' }, other: { tenant: 'other' } }))
    tokens[name] = ((await node.operations.call('token.create', { name, role: 'admin', ...more })) as { token: string }).token
  for (const count of [3, 2]) await control.apply([{ kind: 'workload', name: WEB, program, count, demand: { cpu: 0.3 } }], { wait: true })
  await control.apply([{ kind: 'workload', name: 'room', program, shards: 2 }], { wait: true })
  // Its name only looks like theirs.
  await node.run(program, { id: `${WEB}-7`, durable: true })
  for (const one of [...ALL, `${WEB}-7`]) await node.program<Greeter>(one).say('hello')
  await node.operations.call('backup.run', { to: backups })
  return async () => {
    for (const part of [api, federation, control, node]) await part[Symbol.asyncDispose]()
    rmSync(folder, { recursive: true, force: true })
  }
}, LONG.timeout)

async function said(line: string, where: readonly string[] = ['--dir', directory]): Promise<string> {
  const { stderr, stdout } = await run(...line.split(' '), ...where)
  return stdout + stderr
}
const envOf = (names: readonly string[]): Promise<readonly object[]> => Promise.all(names.map((one) => node.program<Greeter>(one).read()))
const stopped = (): readonly string[] => node.workloads().flatMap(({ durable, id }) => (durable?.stoppedBy ? [id] : []))

/** The commands that need one workload, each with the rest of its line. */
const NEED_ONE: Readonly<Record<string, string>> = {
  call: `${WEB} read`,
  request: WEB,
  objects: WEB,
  upgrade: `${WEB} kv`,
  end: WEB,
  'discard-upgrade': `${WEB} --yes`,
  'delete-disks': `${WEB} --yes`,
  'export-disks': `${WEB} ${join(folder, 'disks')}`,
  'jobs list': `--workload ${WEB}`,
  console: `${WEB} --history`,
  exec: WEB,
  reboot: WEB,
  pause: WEB,
  resume: WEB,
  'grow-disk': `${WEB} 1GiB`,
  'snapshot take': WEB,
  'snapshot list': WEB,
  'snapshot restore': `${WEB} one --yes`,
  'snapshot delete': `${WEB} one --yes`,
  'snapshot clone': `${WEB} twin`,
  migrate: `${WEB} --to b`,
  prefetch: `${WEB} --to b`,
  'peer reclaim': WEB,
}
/** The commands that take all workloads, in an order in which they can be typed, each with the rest of its line and what it prints. */
const TAKE_ALL: Readonly<Record<string, readonly [string, string | RegExp]>> = {
  stop: [WEB, `${WEB} (3 workloads) is stopped`],
  start: [WEB, `${WEB} (3 workloads) runs again`],
  revive: [WEB, `no workload of ${WEB} has a program that has failed`],
  'env set': [`${WEB} A=1`, /set A\n$/],
  'env list': [WEB, /^A +setting\n$/],
  'env delete': [`${WEB} A`, /has no setting A now\n$/],
  'secret set': [`${WEB} KEY --file ${SOURCE}`, /stored the secret KEY\n$/],
  'secret list': [WEB, /^KEY +secret, set \S+\n$/],
  'secret delete': [`${WEB} KEY`, /has no secret KEY now\n$/],
  logs: [WEB, new RegExp(ALL.map((one) => `info +${one} - hello`).join('[^]*'))],
  copies: [`${WEB} --verify`, EACH],
  specs: [WEB, /2 of 2[^]*run on until dwcp end: acme\/web-2\n/],
  explain: [WEB, /running on until dwcp end: acme\/web-2\n/],
  history: [WEB, 'count: 3 → 2'],
  rollback: [`${WEB} --dry-run`, 'count: 2 → 3'],
  'audit list': [WEB, /(?=[^]*start acme\/web-0)(?=[^]*start acme\/web-2)/],
  'backup restore': [`--workload ${WEB} --from ${backups} --in-place --dry-run`, /(?:web-[01] on a\n[^]*){2}not restored: .*web-2/],
  delete: [`${WEB} --dry-run`, /web-0, acme\/web-1 would end[^]*running on until dwcp end: acme\/web-2\n/],
}
/** What these take is the name of something else. With `--serve`, each request is refused as one of `call` is. */
const OTHERS = [
  'apply',
  'demo',
  'kv lock',
  'token revoke',
  'cluster bury',
  'cluster add',
  'cluster remove',
  'kube node',
  'node',
  'run',
  'dev',
]

test('each command that takes the name of a workload has a case', () => {
  type Command = Pick<ReturnType<typeof createProgram>, 'name' | 'options' | 'registeredArguments'> & {
    readonly commands: readonly Command[]
  }
  const takesName = ({ options, registeredArguments }: Command): boolean =>
    registeredArguments.some((one) => /^(workload|machine|name|subject)s?$/.test(one.name()) || /workload|spec\b/.test(one.description)) ||
    options.some(({ flags }) => /workload/.test(flags))
  const found = (command: Command, path: readonly string[]): readonly string[] =>
    command.commands.flatMap((one) => [...(takesName(one) ? [[...path, one.name()].join(' ')] : []), ...found(one, [...path, one.name()])])
  expect(found(createProgram('0') as never, []).toSorted()).toEqual(
    [...Object.keys(NEED_ONE), ...Object.keys(TAKE_ALL), ...OTHERS].toSorted(),
  )
})

test('each command takes all workloads of a spec, or lists them and refuses, also through the API', LONG, async () => {
  vi.stubEnv('DWCP_TOKEN', tokens['admin'])
  for (const where of [undefined, ['--api', api.url]]) {
    for (const [command, rest] of Object.entries(NEED_ONE)) expect(await said(`${command} ${rest}`, where), command).toContain(REFUSAL)
    for (const [command, [rest, text]] of Object.entries(TAKE_ALL)) {
      // Backups are for the machine of a node.
      if (where !== undefined && command === 'backup restore') continue
      const output = await said(`${command} ${rest}`, where)
      expect(output, command).toMatch(text)
      expect(output.replace(/^not restored: .*/m, ''), command).not.toContain(`${WEB}-7`)
    }
  }
  vi.unstubAllEnvs()
  expect(await said(`get ${WEB}`)).toMatch(TAKE_ALL['specs']?.[1] ?? '')
  expect(await said(`backup restore --workload ${WEB} --from ${backups} --yes`)).toContain(`name one of ${ALL.join(', ')}`)
  expect(await said(`audit list ${WEB} --from ${backups}`)).toContain(`start ${WEB}-1`)
})

test('each operation does so too, and a tenant learns only of its own', LONG, async () => {
  const takeAll: Readonly<Record<string, object>> = {
    stop: {},
    start: {},
    'env.set': { settings: { A: '1' } },
    'env.list': {},
    'secret.set': { secrets: { KEY: 'made up' } },
    'secret.delete': { names: ['KEY'] },
    'logs.read': {},
    losses: { step: 'delete' },
    'copies.list': {},
    'copies.verify': {},
  }
  const needed = { to: 'b', name: 'one', as: 'twin', sizeBytes: 1, data: 'eA==', digest: '0'.repeat(64), inline: {}, command: ['true'] }
  const as = (who: string) => createApiClient(api.url, { token: tokens[who] ?? '' })
  const operations = node.operations.list().filter(({ args }) => 'workload' in ((args as { entries?: object }).entries ?? {}))
  // The commands have tried backups, and `revive` has a test of its own.
  for (const { args, name, tenants } of operations.filter((one) => one.role !== undefined && one.name !== 'revive')) {
    const more = Object.entries(needed).filter(([key]) => key in (args as { entries: object }).entries)
    const call = (who: string): Promise<unknown> => as(who).call(name, { workload: WEB, ...Object.fromEntries(more), ...takeAll[name] })
    for (const who of tenants ? ['admin', 'acme'] : ['admin'])
      if (name in takeAll) await call(who)
      else await expect(call(who), `${name} for ${who}`).rejects.toThrow(REFUSAL)
    if (tenants) await expect(call('other'), name).rejects.toThrow(new RegExp(`^there is no workload ${WEB}$`))
  }
  await expect(as('acme').invoke(WEB, 'read', [])).rejects.toThrow(REFUSAL)
  await expect(as('other').invoke(WEB, 'read', [])).rejects.toThrow(new RegExp(`^there is no workload ${WEB}$`))
  expect(await envOf([...ALL, `${WEB}-7`])).toEqual([{ A: '1' }, { A: '1' }, { A: '1' }, {}])
})

test('the name of a spec with shards stands for all of them', LONG, async () => {
  for (const command of ['copies', 'audit list', 'explain']) expect(await said(`${command} room`), command).toContain('room~1')
  expect(await said('delete room --dry-run')).toContain('room, room~1 would end')
  await said('stop room')
  expect(stopped().toSorted()).toEqual(['room', 'room~1'])
  await said('start room')
})

test('revive lets those workloads of a spec go on that have failed', LONG, async () => {
  await control.apply([{ kind: 'workload', name: 'till', program: counter(1), count: 3 }], { wait: true })
  await control.setPaused(true)
  const failed = (): readonly string[] => node.fleet.workloads().flatMap(({ durable, id }) => (durable?.condition === 'failed' ? [id] : []))
  for (const one of ['till-0', 'till-2']) await expect(node.request(one, TRAP)).rejects.toThrow('unreachable')
  await expect.poll(failed).toHaveLength(2)
  expect(await said('revive till')).toBe('till runs again\n')
  expect(failed()).toEqual([])
  await control.setPaused(false)
})

test('who follows the log of a spec gets the lines of a workload that it gains', LONG, async () => {
  await control.apply([{ kind: 'workload', name: 'echo', program, count: 1 }], { wait: true })
  await node.program<Greeter>('echo-0').say('first')
  const lines = node.logs('echo', { follow: true })[Symbol.asyncIterator]()
  expect((await lines.next()).value).toMatchObject({ workload: 'echo-0', text: 'first' })
  await control.apply([{ kind: 'workload', name: 'echo', program, count: 2 }], { wait: true })
  for (const workload of ['echo-1', 'echo-0']) {
    await node.program<Greeter>(workload).say('later')
    expect((await lines.next()).value).toMatchObject({ workload, text: 'later' })
  }
  await lines.return?.()
})

test('a workload of the very name wins, and what a spec has left behind outlasts its kept revisions', LONG, async () => {
  for (let turn = 1; turn <= 11; turn++)
    await control.apply([{ kind: 'workload', name: WEB, program, count: 2, demand: { cpu: 0.3 }, upgradePause: `${turn}s` }])
  await node.run(program, { id: WEB, durable: true })
  await node.operations.call('backup.run', { to: backups })
  for (const line of [
    `explain ${WEB}`,
    `copies ${WEB}`,
    `logs ${WEB}`,
    `backup restore --workload ${WEB} --from ${backups} --in-place --dry-run`,
  ])
    expect(await said(line), line).not.toMatch(/web-\d|dwcp: ERR_/)
  await said(`stop ${WEB}`)
  expect(stopped()).toEqual([WEB])
  expect(await said(`delete ${WEB} --wait`)).toMatch(/is deleted[^]*running on until dwcp end: acme\/web-2\n/)
  const live = node.workloads().flatMap(({ id, state }) => (state === 'running' && id.startsWith(WEB) ? [id] : []))
  expect(live.toSorted()).toEqual([WEB, `${WEB}-2`, `${WEB}-7`])
})
