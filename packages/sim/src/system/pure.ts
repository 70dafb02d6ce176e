// What of Node a simulated thread may use as it is, because it has no clock, no randomness, no I/O and no state of the process.

export const PURE_MODULES: readonly string[] = 'buffer events querystring stream stream/promises url util util/types'.split(' ')

const PURE_GLOBALS: readonly string[] =
  `Object Function Array Number parseFloat parseInt Infinity NaN undefined Boolean String Symbol Promise
  RegExp JSON Math Intl ArrayBuffer SharedArrayBuffer DataView Map Set WeakMap WeakSet BigInt Proxy eval isFinite isNaN escape unescape
  decodeURI decodeURIComponent encodeURI encodeURIComponent atob btoa Buffer URL URLSearchParams TextEncoder TextDecoder DOMException
  AbortController Event EventTarget CustomEvent queueMicrotask structuredClone Headers Request Response ReadableStream WritableStream
  TransformStream Iterator DisposableStack AsyncDisposableStack`.split(/\s+/)

const isPure = (name: string): boolean => PURE_GLOBALS.includes(name) || /^[A-Z]\w*(Error|Array)$|^Error$/.test(name)

/** The globals that each thread has for itself. One that the simulator does not provide ends the run when it is used. */
export const OWN_GLOBALS: readonly string[] = [
  ...new Set([...Object.getOwnPropertyNames(globalThis), 'crypto', 'require', 'simulated', '__random']),
].filter((name) => /^[a-z]\w*$|^__random$/i.test(name) && !isPure(name))
