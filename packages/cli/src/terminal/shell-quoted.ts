/** Quotes a word of a command that the user is to type, if a shell would change it. */
export const shellQuoted = (word: string): string => (/^[\w@%+=:,./[\]-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`)
