/** Text between two quotes of the same kind. After a letter a quote is an apostrophe, as in a name. */
const QUOTED = String.raw`(?<![\p{L}\p{N}])(["'])((?:(?!\1).)*)\1`

/** Splits a command into words at spaces. Text in quotes stays together. */
export const wordsOf = (command: string): readonly string[] =>
  Array.from(command.matchAll(new RegExp(`(?:${QUOTED}|[^ ])+`, 'gsu')), ([word]) => word.replaceAll(new RegExp(QUOTED, 'gsu'), '$2'))
