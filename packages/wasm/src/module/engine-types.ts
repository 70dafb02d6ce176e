import { setFlagsFromString } from 'node:v8'

/** The part of the engine's WebAssembly interface that is used here. Node's types do not declare it. */
export interface EngineMemory {
  readonly buffer: ArrayBuffer
  /** @returns the former size in pages of 64 KiB. Throws RangeError past the maximum. */
  grow(pages: number): number
}

export interface EngineInstance {
  readonly exports: Readonly<Record<string, unknown>>
}

export type Imports = Readonly<Record<string, Readonly<Record<string, unknown>>>>

interface Engine {
  readonly Module: new (bytes: Uint8Array<ArrayBuffer>) => object
  readonly Instance: new (module: object, imports: Imports) => EngineInstance
  readonly RuntimeError: new () => Error
  readonly Memory: new (descriptor: { readonly initial: number }) => EngineMemory
}

declare const WebAssembly: Engine

export const engine: Engine = WebAssembly

/**
 * Compiles a module. Every function is compiled at once, since the first slice after a migration must not wait for the
 * compiler. With V8's lazy compilation, Node 20 also loses about 30 KB for good with each thread that compiles a module. The flag
 * belongs to the whole process, so it is set back.
 *
 * @throws CompileError of the engine.
 */
export function compile(bytes: Uint8Array<ArrayBuffer>): object {
  setFlagsFromString('--no-wasm-lazy-compilation')
  try {
    return new engine.Module(bytes)
  } finally {
    setFlagsFromString('--wasm-lazy-compilation')
  }
}
