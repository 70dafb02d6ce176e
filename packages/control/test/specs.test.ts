import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { ControlClient, readSpecs, type Spec } from '../src/index.ts'
import { counter } from './counter.ts'

const folder = mkdtempSync(join(tmpdir(), 'dwcp-specs-'))
writeFileSync(join(folder, 'cart.wasm'), counter(1))
writeFileSync(join(folder, 'notes.txt'), 'hello')
afterAll(() => rmSync(folder, { recursive: true }))

function read(content: string | Uint8Array): Promise<readonly Spec[]> {
  writeFileSync(join(folder, 'shop.yaml'), content)
  return readSpecs(join(folder, 'shop.yaml'))
}

const YAML =
  '# für den Laden\n---\nkind: workload\nname: cart\nprogram: ./cart.wasm\nnodeLabels: { town: Köln }\n---\nkind: node\nname: a\n---\n'
const WRITTEN = [
  { kind: 'workload', name: 'cart', program: './cart.wasm', nodeLabels: { town: 'Köln' } },
  { kind: 'node', name: 'a' },
]
const CART = 'kind: workload\nname: cart\nprogram: kv\n'
const POOL = 'kind: pool\nname: burst\nprovider: local\nmachines: [{ type: small, cpu: 1, memory: 1GiB, usdPerHour: 0.1 }]\n'
const LIMITS = 'limits: { nodes: 1, usdPerHour: 1 }\n'

test.for<[string, string | Uint8Array]>([
  ['YAML', YAML],
  ['a byte order mark and CRLF', `\uFEFF${YAML.replaceAll('\n', '\r\n')}`],
  ['CR alone', YAML.replaceAll('\n', '\r')],
  ['UTF-16', Buffer.from(`\uFEFF${YAML}`, 'utf16le')],
  ['UTF-16 in the other byte order', Buffer.from(`\uFEFF${YAML}`, 'utf16le').swap16()],
  ['JSON with tabs', JSON.stringify(WRITTEN, undefined, '\t')],
])('reads %s', async ([, content]) => {
  expect(await read(content)).toEqual([{ ...WRITTEN[0], program: counter(1) }, WRITTEN[1]])
})

test.each(['latin1', 'utf16le'] as const)('refuses a file in %s without a byte order mark', async (encoding) => {
  const refusal = { code: 'ERR_CONTROL_SPEC', message: expect.stringMatching(/shop\.yaml .*save it as UTF-8/) }
  await expect(read(Buffer.from(YAML, encoding))).rejects.toMatchObject(refusal)
})

test.each(['[', '- ', '{ a: '])('refuses a file that is nested without end by %j', async (opening) => {
  await expect(read(`\n${opening.repeat(200_000)}`)).rejects.toThrow('shop.yaml:2: this is nested more than 100 levels deep')
})

test.for<[string, string]>([
  [`${CART}replica: 2\n`, ':4: "replica" is unknown: did you mean "replicas"?'],
  [`${CART}demand:\n  cpu: 1\n  memroy: 1GiB\n`, ':6: "demand.memroy" is unknown: did you mean "memory"?'],
  [`${CART}demand: { memory: 256 }`, ':4: "demand.memory" must be an amount such as 256MiB or 2GiB, but is 256'],
  [`${CART}demand: { cpu: 500M }`, ':4: "demand.cpu" must be a number of cores'],
  [`${CART}demand: [1]`, ':4: "demand" must be a mapping with the keys cpu, memory'],
  [`${CART}durable: yes`, ':4: "durable" must be true or false, but is "yes"'],
  [`${CART}replicas:`, ':4: "replicas" must be a whole number from 0 to 8, but is empty'],
  [`${CART}nodeLabels:\n  zone: 1`, ':5: "nodeLabels.zone" must be a text (write it in quotes)'],
  [`${CART}durable: false\nreplicas: 1`, ':5: "replicas" is only for durable programs'],
  ['kind: workload\nname: db\nmachine: db\nreplicas: 1', ':4: "replicas" is only for durable machines'],
  ['kind: workload\nname: db\nmachine: db\ndurable: true\nupgradePause: 1s', ':5: "upgradePause" is only for durable programs'],
  [`${CART}machine: db`, ':4: give "program" or "machine", not both'],
  [`${CART}---\n${CART}`, ':6: the workload cart is declared twice'],
  [`${CART}count: 2\n---\n${CART.replace('cart', 'cart-1')}`, ':7: the workload cart-1 is declared twice'],
  [`${CART}${CART}`, ':4: Map keys must be unique; write --- between two specs'],
  [`${CART}demand:\n\tcpu: 1`, ':5: Tabs are not allowed'],
  [CART.replace('kv', './kart.wasm'), ':3: there is no file'],
  [CART.replace('kv', 'notes.txt'), 'notes.txt is no WebAssembly module'],
  ['kind: workload\nname: cart', ':1: "program" or "machine" is missing, or "image"'],
  ['\nkind: node', ':2: "name" is missing'],
  ['name: a\nkind: Nodes', ':2: there is no kind "Nodes": did you mean "node"?'],
  ['[\n{"kind": "node", "name": "a"},\n{"kind": "node", "name": "b",\n"drian": true}]', ':4: "drian" is unknown: did you mean "drain"?'],
  [`// the shop\n${CART}`, ':1: Implicit keys need to be on a single line; write "key: value"'],
  [POOL, ':1: "limits" is missing'],
  [`${POOL}limits: { nodes: 1 }`, ':5: "limits.usdPerHour" is missing'],
  [`${POOL}${LIMITS}secretAccessKey: abc`, ':6: "secretAccessKey" is unknown'],
  [`${POOL}${LIMITS}labels: { town: a b }`, ':6: "labels" may have letters'],
  [`${POOL.replace('local', 'aws')}${LIMITS}`, ':3: "image" is missing, which aws needs'],
  [`${POOL.replace('local', 'azure')}${LIMITS}project: shop`, ':6: "project" must be <subscription>/<resource group>'],
  ['hello', ':1: a spec must be a mapping'],
  ['a: *nowhere', ':1: Unresolved alias'],
  ['# nothing\n', ' has no spec'],
  [' '.repeat(2 ** 20 + 1), 'larger than the limit of 1 MiB'],
])('refuses a file with the place of its mistake: %#', async ([content, message]) => {
  await expect(read(content)).rejects.toMatchObject({ code: 'ERR_CONTROL_SPEC', message: expect.stringContaining(message) })
})

test('all mistakes are named at once, and nothing reaches a node', async () => {
  const calls: string[] = []
  const client = new ControlClient(async (name) => calls.push(name))
  const specs = [
    { kind: 'workload', name: 'good', program: counter(1) },
    { kind: 'node', nmae: 'a' },
  ] as Spec[]
  await expect(client.apply(specs)).rejects.toThrow(/^spec 2: "nmae" is unknown: did you mean "name"\?.*\nspec 2: "name" is missing$/)
  await expect(client.apply([], { wait: 'yes' as never })).rejects.toThrow('wait')
  expect(calls).toEqual([])
})
