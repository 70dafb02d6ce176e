import type { Contender, DataNote, OpenCase } from '../../harness/suite.js'

/** Opens a case's contenders. Whatever they push to the stack is closed in reverse order, also if one of them cannot be opened. */
export async function openCase(data: DataNote, open: (stack: AsyncDisposable[]) => Promise<readonly Contender[]>): Promise<OpenCase> {
  const stack: AsyncDisposable[] = []
  const close = (): Promise<void> => closeAll(stack)
  try {
    return { data, contenders: await open(stack), [Symbol.asyncDispose]: close }
  } catch (cause) {
    await close()
    throw cause
  }
}

/** Closes all in reverse order. @throws the first error, when the others are closed. */
export async function closeAll(stack: readonly AsyncDisposable[]): Promise<void> {
  const errors: unknown[] = []
  for (const held of stack.toReversed()) {
    try {
      await held[Symbol.asyncDispose]()
    } catch (error) {
      errors.push(error)
    }
  }
  if (errors.length > 0) throw errors[0]
}
