/** Node's error codes, by the system's message for a failed write. */
const CODES = [
  [/No space left/, 'ENOSPC'],
  [/quota exceeded/i, 'EDQUOT'],
  [/Read-only/, 'EROFS'],
  [/Input\/output error|I\/O error/, 'EIO'],
] as const

/** Gives the failure of a pipe's file the code that a write of Node would have had. */
export function fileRefusal(reason: string): Error {
  return Object.assign(new Error(reason), { code: CODES.find(([words]) => words.test(reason))?.[1] })
}
