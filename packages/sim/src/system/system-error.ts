import { getSystemErrorMap } from 'node:util'

const BY_CODE = new Map([...getSystemErrorMap()].map(([errno, [code, text]]) => [code, { errno, text }]))

/** An error of the file system, in Node's words. */
export function fileError(code: string, syscall: string, path?: string, dest?: string): NodeJS.ErrnoException {
  const { errno = 0, text } = BY_CODE.get(code) ?? {}
  const paths = `${path === undefined ? '' : ` '${path}'`}${dest === undefined ? '' : ` -> '${dest}'`}`
  return Object.assign(new Error(`${code}: ${text}, ${syscall}${paths}`), { errno, code, syscall }, path === undefined ? {} : { path })
}

/** An error of a socket, in Node's words. */
export function socketError(code: string, syscall: string, where?: string): NodeJS.ErrnoException {
  const message = `${syscall} ${code}${where === undefined ? '' : ` ${where}`}`
  return Object.assign(new Error(message), { errno: BY_CODE.get(code)?.errno ?? 0, code, syscall })
}

export const abortError = ({ reason }: AbortSignal): Error =>
  Object.assign(new Error('The operation was aborted', { cause: reason }), { name: 'AbortError', code: 'ABORT_ERR' })
