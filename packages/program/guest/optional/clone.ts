// structuredClone. https://html.spec.whatwg.org/multipage/structured-data.html
import { CLASS_OF, host } from '../host.js'
import { isObject, needArguments } from '../web/idl.js'

type Fields = Record<string, unknown>

const ERRORS = [EvalError, RangeError, ReferenceError, SyntaxError, TypeError, URIError]
/** The engine's number for objects that keep all that they have in their keys. */
const ORDINARY = host(CLASS_OF, {})
const BOXES = new Set([false, 0, '', 0n].map((value) => host(CLASS_OF, Object(value))))
/** These Web APIs are ordinary objects here, and a copy of their keys would be empty. */
const HIDDEN_STATE = /^(URLSearchParams|Headers|Request|Response|FormData|Text(En|De)coder|Abort\w+|\w+Stream|Intl\.\w+)$/

const refusal = (what: string): Error => new DOMException(`${what} could not be cloned`, 'DataCloneError')
const kindOf = (value: object): string => Object.prototype.toString.call(value).slice(8, -1)

function structuredClone(root: unknown, options?: { readonly transfer?: Iterable<unknown> } | null): unknown {
  needArguments(arguments.length, 1, 'structuredClone')
  const moved = [...(options?.transfer ?? [])]
  if (moved.some((one, index) => !(one instanceof ArrayBuffer) || Reflect.get(one, 'detached') || moved.indexOf(one) < index))
    throw refusal('only an ArrayBuffer can be transferred, and only once, so the value')
  const copies = new Map<object, unknown>()

  function copyOf(value: unknown): unknown {
    if (typeof value === 'symbol' || typeof value === 'function') throw refusal(`a ${typeof value}`)
    if (!isObject(value)) return value
    if (!copies.has(value)) copies.set(value, shellOf(value, copyOf))
    return copies.get(value)
  }

  const result = copyOf(root)
  // The loop also comes to the objects that it adds, so the depth of the value does not matter.
  copies.forEach((copy, value) => fill(Object(copy), Object(value), copyOf))
  for (const buffer of moved) Object(buffer).transfer(0)
  return result
}

/** A copy that still lacks the objects to which it refers. */
function shellOf(value: object, copyOf: (value: unknown) => unknown): unknown {
  const id = host(CLASS_OF, value)
  if (Array.isArray(value)) return Object.assign([], { length: value.length })
  if (id === ORDINARY) {
    if (Object.getPrototypeOf(value) === Object.prototype) return {}
    if ('File' in globalThis && value instanceof File)
      return new File([value], value.name, { type: value.type, lastModified: value.lastModified })
    if ('Blob' in globalThis && value instanceof Blob) return new Blob([value], { type: value.type })
    if (!HIDDEN_STATE.test(kindOf(value))) return {}
  }
  if (value instanceof Date) return new Date(value.getTime())
  if (value instanceof Map) return new Map()
  if (value instanceof Set) return new Set()
  if (value instanceof RegExp) return new RegExp(value.source, value.flags)
  if (value instanceof DOMException) return new DOMException(value.message, value.name)
  if (value instanceof Error) return new (ERRORS.find(({ name }) => name === value.name) ?? Error)()
  if (value instanceof ArrayBuffer) return copyOfBuffer(value)
  if (ArrayBuffer.isView(value))
    return new (Reflect.get(globalThis, kindOf(value)))(
      copyOf(value.buffer),
      value.byteOffset,
      Reflect.get(value, 'length') ?? value.byteLength,
    )
  if (BOXES.has(id)) return Object(value.valueOf())
  // A key cannot change, and the memory of a shared buffer is meant to be the same.
  if (value instanceof SharedArrayBuffer || value instanceof Reflect.get(globalThis, 'CryptoKey')) return value
  throw refusal(`#<${kindOf(value)}>`)
}

function copyOfBuffer(buffer: ArrayBuffer): ArrayBuffer {
  const { detached, resizable, maxByteLength } = Object(buffer)
  if (detached) throw refusal('a detached ArrayBuffer')
  const copy: ArrayBuffer = Reflect.construct(ArrayBuffer, [buffer.byteLength, resizable ? { maxByteLength } : undefined])
  new Uint8Array(copy).set(new Uint8Array(buffer))
  return copy
}

function fill(copy: Fields, value: Fields, copyOf: (value: unknown) => unknown): void {
  if (Array.isArray(copy) || Object.getPrototypeOf(copy) === Object.prototype) {
    for (const key of Object.keys(value)) {
      if (key === '__proto__') Object.defineProperty(copy, key, { value: null, writable: true, enumerable: true, configurable: true })
      copy[key] = copyOf(value[key])
    }
  } else if (copy instanceof Map) {
    Map.prototype.forEach.call(value, (item: unknown, key: unknown) => copy.set(copyOf(key), copyOf(item)))
  } else if (copy instanceof Set) {
    Set.prototype.forEach.call(value, (item: unknown) => copy.add(copyOf(item)))
  } else if (copy instanceof Error && !(copy instanceof DOMException)) {
    for (const key of ['stack', 'message', 'cause'].filter((one) => one === 'stack' || Object.hasOwn(value, one)))
      Object.defineProperty(copy, key, {
        value: key === 'cause' ? copyOf(value[key]) : String(value[key]),
        writable: true,
        configurable: true,
      })
  }
}

Object.assign(globalThis, { structuredClone })
