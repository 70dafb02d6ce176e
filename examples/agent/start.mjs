// Runs the agent on one node. Without MODEL_URL in the environment, it talks to the mock model.
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { startNode } from '@dwcp/core'
import { buildProgram } from '@dwcp/core/program'
import { serveProgram } from '@dwcp/gateway'
import { startMockModel } from './mock-model.mjs'

const { values: flags } = parseArgs({
  options: { dir: { type: 'string', default: join(import.meta.dirname, 'data') }, port: { type: 'string', default: '0' } },
})
const { MODEL_URL = (await startMockModel()).url, MODEL = 'mock' } = process.env
const env = { MODEL_URL, MODEL }

const node = await startNode({ id: 'a', dataDirectory: flags.dir, control: true, allowFetch: [new URL(MODEL_URL).origin] })
const module = await buildProgram(new URL('agent.ts', import.meta.url), { onWarning: () => {} })
await node.run(module, { id: 'agent', durable: true, env }).catch((error) => {
  if (error.code !== 'ERR_CORE_OTHER_PROGRAM') throw error
  return node.upgrade('agent', module)
})
// The mock has another port at each start.
await node.env.set('agent', env)
const { url } = await serveProgram(node, 'agent', { listen: { port: Number(flags.port) }, objects: 'admit' })
console.log(`Open ${url} and ask something. Ctrl-C stops the agent; the chats stay in ${flags.dir}`)
