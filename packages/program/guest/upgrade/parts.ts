// Sends and receives the parts of a state. A node requires that the next program takes all of them, and one of 3.3.0 stops at the last
// token that it needs. So the views continue the last part, where that program overlooks them. A piece of one space ends each section.
import { ANSWER, host, NEXT_PART } from '../host.js'
import type { FirstPart } from './format.js'

/** A character takes at most three bytes. */
const PIECE_LENGTH = 300_000
const END_OF_SECTION = '+ '

export function sendPart(tokens: readonly unknown[]): void {
  sendText(JSON.stringify(tokens), 'J')
}

/** Sends the last part, and in it the sections that `follow` adds. None may be empty. */
export function sendLastPart(tokens: readonly unknown[], follow: (add: (section: readonly unknown[]) => void) => void): void {
  let isOpen = false
  follow((section) => {
    if (!isOpen) sendSection('[', tokens)
    isOpen = true
    sendSection(',', section)
  })
  sendText(isOpen ? ']' : JSON.stringify(tokens), 'J')
}

function sendSection(first: '[' | ',', tokens: readonly unknown[]): void {
  sendText(first + JSON.stringify(tokens).slice(1, -1), '+')
  host(ANSWER, -1, END_OF_SECTION)
}

function sendText(text: string, lastLetter: 'J' | '+'): void {
  for (let start = 0, end = 0; start < text.length; start = end) {
    end = start + PIECE_LENGTH
    // A piece must not end in half a character.
    if ((text.codePointAt(end - 1) ?? 0) > 0xffff) end--
    host(ANSWER, -1, (end < text.length ? '+' : lastLetter) + text.slice(start, end))
  }
}

/** What the node tells the program that leaves. The number is that of the migration to which its objects have to go down. */
export function readOrders(): FirstPart & { readonly lowerTo?: number } {
  const orders = {}
  for (let order = host(NEXT_PART); order !== undefined; order = host(NEXT_PART))
    Object.assign(orders, order.startsWith('J') ? JSON.parse(order.slice(1))[0] : { lowerTo: Number(order) })
  return orders
}

export function nextPart(): unknown[] {
  const part = nextSection()
  if (part === undefined) throw new Error('the former program is no class, so its state cannot be carried to one')
  return part
}

/** The next part or section, if there is one. */
export function nextSection(): unknown[] | undefined {
  let text = ''
  for (let piece = host(NEXT_PART); piece !== undefined && /^[J+]/.test(piece); piece = host(NEXT_PART)) {
    if (piece === END_OF_SECTION) return JSON.parse(`[${text.slice(1)}]`)
    text += piece.slice(1)
    if (piece.startsWith('J')) return text === ']' ? undefined : JSON.parse(text)
  }
  return undefined
}
