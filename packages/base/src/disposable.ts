/** Makes a disposable object of a function. */
export const disposable = (dispose: () => void): Disposable => ({ [Symbol.dispose]: dispose })

/** Prepares a resource, such as an open file, that the caller will keep. If `prepare` throws, the resource is disposed of. */
export async function disposeOnError<T>(resource: AsyncDisposable, prepare: () => Promise<T>): Promise<T> {
  try {
    return await prepare()
  } catch (error) {
    await resource[Symbol.asyncDispose]()
    throw error
  }
}

/** Registers the only receiver of a name, until it is disposed of. @throws RangeError if the name has one already. */
export function registerOnce<T>(receivers: Map<string, T>, name: string, receiver: T): Disposable {
  if (receivers.has(name)) throw new RangeError(`"${name}" already has a receiver: dispose of it first`)
  receivers.set(name, receiver)
  return disposable(() => {
    if (receivers.get(name) === receiver) receivers.delete(name)
  })
}
