/** Yields `head`, and then the bytes of `rest`. */
export async function* withHead(head: Uint8Array, rest: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  yield head
  yield* rest
}

/** Reads the first bytes of a stream. The head is shorter than `length` only if the stream is. */
export async function splitHead(
  stream: AsyncIterable<Uint8Array>,
  length: number,
): Promise<{ readonly head: Buffer; readonly rest: AsyncIterable<Uint8Array> }> {
  const pieces = stream[Symbol.asyncIterator]()
  let read = Buffer.alloc(0)
  while (read.length < length) {
    const { done, value } = await pieces.next()
    if (done) break
    read = Buffer.concat([read, value])
  }
  return { head: read.subarray(0, length), rest: withHead(read.subarray(length), { [Symbol.asyncIterator]: () => pieces }) }
}
