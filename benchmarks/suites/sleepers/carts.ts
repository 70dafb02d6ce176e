import { createHash } from 'node:crypto'
import { readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import type { NodeOptions } from '@dwcp/core'
import { type Peer, startPeer } from '../../harness/process.js'
import type { Stage } from '../programs/stage.js'

export const ITEMS = 3
export const KIND: string = `with a Date and a Map of ${ITEMS} items, whose names differ from cart to cart`

/** Words of 4 to 11 letters that follow from the cart's number. */
export function itemsOf(cart: number): string[] {
  const hash = createHash('sha256').update(String(cart)).digest('base64url')
  return Array.from({ length: ITEMS }, (_, at) => hash.slice(12 * at, 12 * at + 4 + (hash.charCodeAt(40 + at) % 8)))
}

export async function startCartNode(stage: Stage, options: NodeOptions): Promise<Peer> {
  const node = stage.hold(startPeer(new URL('./node-process.js', import.meta.url)))
  await node.ask({ method: 'start', argument: { ...options, plaintext: true } })
  return node
}

/** What the files in a folder and below it take on their disk. */
export function diskBytes(folder: string): number {
  const names = readdirSync(folder, { recursive: true, encoding: 'utf8' })
  return names.reduce((sum, name) => sum + 512 * (statSync(join(folder, name), { throwIfNoEntry: false })?.blocks ?? 0), 0)
}
