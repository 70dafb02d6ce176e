// Every global of a program, and those of Node that it lacks. docs/classes/use-libraries.md names the same.
const words = (text: string): string[] => text.trim().split(/\s+/)

export const LANGUAGE: string[] = words(`
  AggregateError Array ArrayBuffer AsyncDisposableStack BigInt BigInt64Array BigUint64Array Boolean DataView Date DisposableStack Error
  EvalError FinalizationRegistry Float16Array Float32Array Float64Array Function Infinity Int16Array Int32Array Int8Array InternalError
  Iterator JSON Map Math NaN Number Object Promise Proxy RangeError ReferenceError Reflect RegExp Set SharedArrayBuffer String
  SuppressedError Symbol SyntaxError TypeError URIError Uint16Array Uint32Array Uint8Array Uint8ClampedArray WeakMap WeakRef WeakSet
  decodeURI decodeURIComponent encodeURI encodeURIComponent escape eval globalThis isFinite isNaN parseFloat parseInt undefined unescape`)

export const ALWAYS: string[] = words(`
  Crypto CryptoKey DOMException Headers Request Response SubtleCrypto TextDecoder TextEncoder URL URLSearchParams atob btoa clearInterval
  clearTimeout console crypto fetch global performance queueMicrotask self setInterval setTimeout`)

export const IF_NAMED: string[] = words(`
  AbortController AbortSignal Blob ByteLengthQueuingStrategy CountQueuingStrategy CustomEvent Event EventTarget File FormData Intl
  ReadableByteStreamController ReadableStream ReadableStreamBYOBReader ReadableStreamBYOBRequest ReadableStreamDefaultController
  ReadableStreamDefaultReader TextDecoderStream TextEncoderStream TransformStream TransformStreamDefaultController WritableStream
  WritableStreamDefaultController WritableStreamDefaultWriter structuredClone`)

export const LACKING: string[] = words(`
  Atomics BroadcastChannel Buffer CompressionStream DecompressionStream EventSource MessageChannel MessageEvent MessagePort Performance
  PerformanceEntry PerformanceMark PerformanceMeasure PerformanceObserver PerformanceObserverEntryList PerformanceResourceTiming
  WebAssembly WebSocket clearImmediate navigator process setImmediate CloseEvent ErrorEvent Navigator QuotaExceededError Storage Temporal
  URLPattern localStorage sessionStorage`)
