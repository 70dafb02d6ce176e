import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { text } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'
import { connectClient } from '@dwcp/core'
import type { Case, Measurement } from '../../harness/suite.js'
import { lower, opened } from '../durable/cases.js'
import { quietPort } from '../durable/wires.js'
import type NextCart from '../programs/classes/next-cart.js'
import { callMany, moduleOf, Stage } from '../programs/stage.js'
import { itemsOf, KIND, startCartNode } from './carts.js'

const CLI = fileURLToPath(new URL('main.js', import.meta.resolve('@dwcp/cli')))
const TIME = 'time for all carts'
const PATIENCE_MS = 120_000

export const exportCases: readonly Case[] = [
  exportCase('an export of carts that sleep', 'sleeping-cart'),
  exportCase('an export of carts in a shared heap', 'next-cart'),
]

function exportCase(name: string, program: 'sleeping-cart' | 'next-cart'): Case {
  return {
    name,
    metrics: [lower(TIME, 'ms')],
    // The calls that make the carts have warmed the node up, and the command starts cold each time.
    warmups: 0,
    async open({ short }) {
      const count = short ? 50 : Number(process.env['DWCP_EXPORTED_CARTS'] ?? 100_000)
      const stage = new Stage()
      try {
        const { callEach, exportAll } = await fillCarts(stage, await moduleOf(program), count)
        const timeoutMs = PATIENCE_MS + 10 * count
        const contenders = [
          { name: 'a call to each cart', ours: false, timeoutMs, run: callEach },
          { name: 'export', ours: true, timeoutMs, run: exportAll },
        ]
        return opened({ kind: `${count} carts, each ${KIND}`, bytes: 0 }, contenders, stage)
      } catch (error) {
        await stage[Symbol.asyncDispose]()
        throw error
      }
    },
  }
}

async function fillCarts(
  stage: Stage,
  module: Uint8Array,
  count: number,
): Promise<Record<'callEach' | 'exportAll', () => Promise<Measurement>>> {
  const dataDirectory = stage.folder
  const port = await quietPort()
  const node = await startCartNode(stage, { id: 'a', dataDirectory, listen: { host: '127.0.0.1', port }, control: true })
  await node.ask({ method: 'run', argument: module })
  const client = stage.hold(await connectClient({ nodes: [`127.0.0.1:${port}`], plaintext: true }))
  const cartOf = (cart: number) => client.program<NextCart>('carts', `cart-${cart}`, { timeoutMs: PATIENCE_MS })
  await callMany(count, (cart) => cartOf(cart).add(itemsOf(cart), cart + 1))
  /** The results are checked after the clock has stopped. */
  const checked = (tookMs: number, carts: ReadonlyMap<string, Readonly<Record<string, number>>>): Measurement => {
    for (let cart = 0; cart < count; cart++)
      if (itemsOf(cart).some((item) => carts.get(`cart-${cart}`)?.[item] !== cart + 1)) throw new Error(`cart ${cart} lacks its items`)
    return { [TIME]: tookMs }
  }
  return {
    async callEach() {
      const carts = new Map<string, Record<string, number>>()
      const beganMs = performance.now()
      await callMany(count, async (cart) => carts.set(`cart-${cart}`, (await cartOf(cart).describe()).items))
      return checked(performance.now() - beganMs, carts)
    },
    async exportAll() {
      const beganMs = performance.now()
      const words = ['objects', 'carts', '--export', '--prefix', 'cart-', '--dir', dataDirectory]
      const child = spawn(process.execPath, [CLI, ...words], { stdio: ['ignore', 'pipe', 'inherit'] })
      const [output, [status]] = await Promise.all([text(child.stdout), once(child, 'exit')])
      const tookMs = performance.now() - beganMs
      const lines = output.trimEnd().split('\n')
      if (status !== 0 || lines.length !== count) throw new Error(`the export has ended with ${status} after ${lines.length} lines`)
      return checked(tookMs, new Map(lines.map((line) => JSON.parse(line)).map(({ name, fields }) => [name, fields.items])))
    },
  }
}
