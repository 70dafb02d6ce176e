import { simError } from '../errors.js'

/** A change of one source file in the bundle, which leaves the checkout as it is. */
export interface Edit {
  /** Relative to the checkout, such as `packages/acp/src/open-kv.ts`. */
  readonly file: string
  /** A text that the file has exactly once. */
  readonly from: string
  readonly to: string
}

/** An edit with the lines of a diff that it is made of. Each has its sign, and its line feed. */
export interface Hunk extends Edit {
  readonly lines: readonly string[]
}

/** The text of these lines before (`-`) or after (`+`) the change. */
export const sideOf = (lines: readonly string[], sign: '-' | '+'): string =>
  lines.flatMap((line) => (line[0] === ' ' || line[0] === sign ? [line.slice(1)] : [])).join('')

/** Reads the hunks of a unified diff, as `git show -R COMMIT` prints it. Only those of the packages' sources count. */
export function editsOf(diff: string): readonly Hunk[] {
  return diff.split(/^diff --git .*\n/m).flatMap((part) => {
    const file = /^\+\+\+ \w\/(packages\/[\w-]+\/src\/.*(?<!\.test)\.ts)$/m.exec(part)?.[1]
    if (file === undefined) return []
    const hunks = part.split(/^@@ .*\n/m).slice(1)
    return hunks.map((hunk) => {
      const lines = hunk.split('\n').flatMap((line) => (/^[ +-]/.test(line) ? [`${line}\n`] : []))
      return { file, from: sideOf(lines, '-'), to: sideOf(lines, '+'), lines }
    })
  })
}

/** Where the text of an edit begins in its file. @throws `ERR_SIM_EDIT` */
export function placeOf({ file, from }: Edit, source: string): number {
  const times = source.split(from).length - 1
  if (times !== 1) throw simError('ERR_SIM_EDIT', `${file} has this text ${times} times, and not once:\n${from}`)
  return source.indexOf(from)
}
