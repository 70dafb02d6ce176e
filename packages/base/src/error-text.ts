const ERROR_TAGS: readonly string[] = ['[object Error]', '[object DOMException]']

/** `instanceof` alone misses the errors of another realm. Under Jest, those of Node itself are such. */
const isError = (value: unknown): value is Error => value instanceof Error || ERROR_TAGS.includes(Object.prototype.toString.call(value))

/** The error's code. It may be the application's own. */
export function codeOf(error: unknown): string {
  return isError(error) && 'code' in error && typeof error.code === 'string' ? error.code : 'ERR_UNKNOWN'
}

export const messageOf = (error: unknown): string => (isError(error) ? error.message : String(error))

export const asError = (reason: unknown): Error => (isError(reason) ? reason : new Error(String(reason)))

/** Whether the operating system reported one of these codes, such as `ENOENT`. */
export function isSystemError(error: unknown, ...codes: readonly string[]): boolean {
  return isError(error) && codes.includes(codeOf(error))
}

/** Returns a handler for `catch` that gives undefined for errors with these codes, and throws the others. */
export function ignoring(...codes: readonly string[]): (error: unknown) => undefined {
  return (error) => {
    if (!isSystemError(error, ...codes)) throw error
  }
}

/** Whether the error, or one of its causes, says that an address is in use. */
export function isAddressInUse(error: unknown): boolean {
  return isSystemError(error, 'EADDRINUSE') || (isError(error) && isAddressInUse(error.cause))
}
