// An upgrade makes an instance with #private or transient members by `new` without arguments. Whether that works can only be found by
// trying, and a constructor may change anything. So the classes are tried in a copy of the heap, which is thrown away.

type Exports = Record<string, (...values: number[]) => number> & {
  readonly memory: { readonly buffer: ArrayBuffer; grow(pages: number): number }
}

/** Node's types do not declare it. */
declare const WebAssembly: {
  instantiate(bytes: Uint8Array, imports: object): Promise<{ readonly instance: { readonly exports: Exports } }>
}

const HAS_SUCH_MEMBERS = /\.#|\btransient\b/

/**
 * Calls a function of the runtime in such a copy, and gives its text. That is empty if there is nothing to try, or a constructor never ends.
 *
 * @param run - The address of that function's value.
 */
export async function tryClasses(engine: Uint8Array, code: string, memory: Buffer, run: number): Promise<string> {
  if (!HAS_SUCH_MEMBERS.test(code)) return ''
  const idle = new Proxy({}, { get: () => () => 0 })
  const { exports } = (await WebAssembly.instantiate(engine, { dwcp: idle, wasi_snapshot_preview1: idle })).instance
  exports.memory.grow((memory.length - exports.memory.buffer.byteLength) / 65_536)
  Buffer.from(exports.memory.buffer).set(memory)
  try {
    const at = exports['qjs_get_string']?.(exports['qjs_call']?.(run, run, 0, 0) ?? 0) ?? 0
    const after = Buffer.from(exports.memory.buffer)
    return after.toString('utf8', at, after.indexOf(0, at))
  } catch {
    return ''
  }
}
