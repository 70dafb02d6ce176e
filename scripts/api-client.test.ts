// Tests the API with the operations of all packages. `npm test -- scripts/api-client -u` writes the types of its clients again.
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { JsonSchema } from '@valibot/to-json-schema'
import { beforeAll, expect, test } from 'vitest'
import { startCloud } from '../packages/cloud/src/index.ts'
import { startControl } from '../packages/control/src/index.ts'
import { type DwcpNode, foundCluster, ROLES, type Role, startNode } from '../packages/dwcp/src/index.ts'
import { startFederation } from '../packages/federation/src/index.ts'
import { addTokenOperations, type Gateway, serveApi } from '../packages/gateway/src/index.ts'
import { clientTypes } from './client-types.ts'
import { root } from './workspace.mjs'

type Body = { readonly content: { readonly 'application/json': { readonly schema: JsonSchema } } }
type Route = { readonly operationId: string; readonly summary: string; readonly requestBody: Body; readonly responses: { 200: Body } }

const CORE = readFileSync(join(root, 'packages/dwcp/src/index.ts'), 'utf8')

function typeOf(schema: JsonSchema | boolean | undefined): string {
  if (typeof schema !== 'object') return 'unknown'
  const { additionalProperties, anyOf = schema.oneOf, description = '', items, properties = {}, required = [], type = 'unknown' } = schema
  const values = schema.enum ?? (schema.const === undefined ? undefined : [schema.const])
  if (values) return values.map((one) => JSON.stringify(one)).join(' | ')
  // Released programs pass any record as a spec, and read any field of a key's entry.
  if (['Spec', 'entry', 'change'].includes(description)) return 'Record<string, unknown>'
  if (anyOf) return anyOf.map(typeOf).join(' | ')
  if (type === 'array') return `ReadonlyArray<${typeOf(Array.isArray(items) ? undefined : items)}>`
  if (type !== 'object') return [type].flat().join(' | ').replace('integer', 'number')
  // A schema without fields may name the type of the SDK that has them.
  if (/^[A-Z]\w+$/.test(description) && new RegExp(`[ ,]${description}[ ,]`).test(CORE)) return `core.${description}`
  const fields = Object.entries(properties).map(([name, field]) => `${name}${required.includes(name) ? '' : '?'}: ${typeOf(field)}`)
  return fields.length === 0 ? `Record<string, ${typeOf(additionalProperties)}>` : `{ ${fields.join('; ')} }`
}

let node: DwcpNode
let api: Gateway
beforeAll(async () => {
  const dataDirectory = mkdtempSync(join(tmpdir(), 'dwcp-api-'))
  node = await startNode({ id: 'a', dataDirectory, plaintext: true, group: { members: ['a'] } })
  const control = startControl(node)
  addTokenOperations(node)
  const directory = join(dataDirectory, 'identity')
  await foundCluster(directory, { cluster: 'lab', nodeId: 'a' })
  const federation = await startFederation(node, control, { directory })
  const cloud = startCloud(node, control)
  api = await serveApi(node)
  return async () => {
    for (const part of [api, cloud, federation, control, node]) await part[Symbol.asyncDispose]()
    rmSync(dataDirectory, { recursive: true, force: true })
  }
}, 60_000)

test('each operation of every package refuses a caller without a token, and each role that its right does not allow', async () => {
  const least: Readonly<Record<string, Role>> = { view: 'viewer', request: 'caller', deploy: 'deployer' }
  for (const role of [undefined, ...ROLES]) {
    const made = role && ((await node.operations.call('token.create', { name: role, role })) as { token: string })
    for (const { name, right, role: needed } of node.operations.list()) {
      if (role && needed && ROLES.indexOf(role) >= ROLES.indexOf(least[right] ?? 'admin')) continue
      const response = await fetch(`${api.url}/v1/${name}`, {
        method: 'POST',
        headers: made ? { authorization: `Bearer ${made.token}` } : {},
      })
      expect([name, role, response.status]).toEqual([name, role, role ? 403 : 401])
    }
  }
})

test('the client has the types of each operation that /openapi.json lists', async () => {
  const { paths } = (await (await fetch(`${api.url}/openapi.json`)).json()) as { paths: Record<string, { post: Route }> }
  const previewed = node.operations.list().flatMap(({ hasPreview, name, role }) => (hasPreview && role ? name : []))
  const entries = Object.entries(paths).flatMap(([path, { post }]) => {
    if (path.includes('{')) return []
    const [args, result] = [post.requestBody, post.responses[200]].map(({ content: { 'application/json': json } }) =>
      typeOf(previewed.includes(post.operationId) ? (json.schema.anyOf?.[0] ?? json.schema) : json.schema),
    )
    return `  /** ${post.summary} */\n  '${post.operationId}': { args: ${args}; result: ${result} }\n`
  })
  await expect(`// This file is generated from /openapi.json by scripts/api-client.test.ts.
import type * as core from '@dwcp/core'

/** The arguments and the result of each operation of the API. */
// biome-ignore format: it is generated
export interface ApiOperations {
${entries.join('')}}

/** The operations whose result with \`dryRun\` is a \`DryRun\`. */
// biome-ignore format: it is generated
export type PreviewedOperation =
${previewed.map((name) => `  | '${name}'\n`).join('')}`).toMatchFileSnapshot(join(root, 'packages/gateway/src/client/api-operations.ts'))
})

test('the clients know which arguments released nodes would ignore', async () => {
  const rows = node.operations
    .list()
    .flatMap(({ name, newArguments }) => (newArguments ? `  '${name}': ['${newArguments.join("', '")}'],\n` : []))
  await expect(`// This file is generated from the table of operations by scripts/api-client.test.ts.

/** The arguments that nodes of a released version would ignore, by operation. */
// biome-ignore format: it is generated
export const NEW_ARGUMENTS: Readonly<Record<string, readonly string[]>> = {
${rows.join('')}}
`).toMatchFileSnapshot(join(root, 'packages/gateway/src/client/new-arguments.ts'))
})

test('@dwcp/client has the arguments, the result and the events of each operation, and each error code', async () => {
  for (const [name, text] of Object.entries(clientTypes(node.operations.list())))
    await expect(text).toMatchFileSnapshot(join(root, `packages/client/src/${name}.ts`))
})
