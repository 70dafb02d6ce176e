// Reads and writes released.txt: the names, commands, flags, operations and routes that the user docs of the last release show.
// Each line has a subject, such as `command dwcp run`, and behind a colon the words that it must keep having.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'

/** @typedef {ReadonlyMap<string, readonly string[]>} Surface */

export const RELEASED_LIST = join(import.meta.dirname, 'released.txt')

/** @returns {Surface} */
export function readReleased() {
  const lines = readFileSync(RELEASED_LIST, 'utf8').trim().split('\n')
  return new Map(lines.map((line) => line.split(':')).map(([subject = '', words = '']) => [subject, words.match(/\S+/g) ?? []]))
}

/**
 * Returns the text of the list for a release. Its reference has all operations and routes, and the other words count if its docs show them.
 *
 * @param {Surface} surface
 * @param {ReadonlySet<string>} shown
 */
export function listOf(surface, shown) {
  const lines = [...surface].flatMap(([subject, words]) => {
    if (subject.startsWith('command ') && !shown.has(subject.split(' ').at(-1) ?? '')) return []
    const kept = words.filter((word) => shown.has(word) || word.startsWith('arguments='))
    if (subject.startsWith('import ') && (kept.length === 0 || subject.includes('/internal'))) return []
    return [`${[`${subject}:`, ...kept.toSorted()].join(' ')}\n`]
  })
  return lines.toSorted().join('')
}
