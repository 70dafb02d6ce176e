// The engine's own `crypto.subtle`, which is Mbed TLS behind a thin layer. It checks few arguments, ignores most options, and takes keys
// as Mbed TLS stores them. So it serves only as the source of primitives.
import { host, RESULT_OF } from '../host.js'

type Method = 'decrypt' | 'deriveBits' | 'digest' | 'encrypt' | 'exportKey' | 'generateKey' | 'importKey' | 'sign' | 'verify'

const { subtle } = crypto
const methods = Object.getOwnPropertyDescriptors(Object.getPrototypeOf(subtle))
const ignore = (): void => {}

/** The result of a method, or undefined if it rejects. It has done its work when it returns, so its promise needs no waiting. */
export function callEngine(method: Method, ...values: readonly unknown[]): unknown {
  const { freeze } = Object
  // The engine freezes the usages of each key, and never frees what that call returns.
  Reflect.set(Object, 'freeze', ignore)
  try {
    const promise: Promise<unknown> = Reflect.apply(methods[method]?.value, subtle, values)
    const result = host(RESULT_OF, promise)
    if (result === undefined) promise.catch(ignore)
    return result
  } finally {
    Reflect.set(Object, 'freeze', freeze)
  }
}
