// Reads the parts of a WebAssembly module that the linker needs, and rewrites the indices in its code. It knows the instructions that the
// engine uses, and throws at any other. https://webassembly.github.io/spec/core/binary/
import assert from 'node:assert/strict'

export class Reader {
  at = 0
  constructor(bytes) {
    this.bytes = bytes
  }
  byte() {
    return this.bytes[this.at++]
  }
  number(isSigned = false) {
    let value = 0
    let shift = 0
    let byte = 128
    for (; byte > 127; shift += 7) value |= ((byte = this.byte()) & 127) << shift
    return isSigned && shift < 32 && byte & 64 ? value | (-1 << shift) : value
  }
  take(length = this.number()) {
    return this.bytes.subarray(this.at, (this.at += length))
  }
  list(read) {
    return Array.from({ length: this.number() }, read)
  }
  limits() {
    const hasMaximum = this.byte()
    const minimum = this.number()
    if (hasMaximum) this.number()
    return minimum
  }
  /** Reads instructions that only add constants and globals, and returns a function that carries them out on a list of globals. */
  expression() {
    const steps = []
    for (let code = this.byte(); code !== 0x0b; code = this.byte()) {
      const number = code === 0x6a ? 0 : this.number(code === 0x41)
      if (code === 0x41 || code === 0x42) steps.push((stack) => stack.push(number))
      else if (code === 0x23) steps.push((stack, globals) => stack.push(globals[number]))
      else if (code === 0x24) steps.push((stack, globals) => (globals[number] = stack.pop()))
      else if (code === 0x6a) steps.push((stack) => stack.push(stack.pop() + stack.pop()))
      // A library's start function fills its variables with the zeros that a new memory has already.
      else if (code === 0xfc && number === 11 && this.byte() === 0) steps.push((stack) => stack.splice(-3))
      else if (code >= 0x36 && code <= 0x3e && this.number() >= 0) steps.push((stack) => assert.equal(stack.splice(-2)[1], 0))
      else throw new Error(`instruction ${code} is no part of a constant`)
    }
    return (globals) => {
      const stack = []
      for (const step of steps) step(stack, globals)
      return stack[0]
    }
  }
}

export function readParts(bytes) {
  const parts = { types: [], imports: [], functions: [], globals: [], exports: [], elements: [], bodies: [], data: [], slots: 0, bytes: 0 }
  const file = new Reader(bytes.subarray(8))
  while (file.at < file.bytes.length) {
    const id = file.byte()
    const from = new Reader(file.take())
    const name = () => from.take().toString()
    const active = (read) => () => {
      if (from.number() !== 0) throw new Error('only active segments are known')
      return { offset: from.expression(), content: read() }
    }
    const described = [() => from.number(), () => from.byte() && from.limits(), () => from.limits(), () => from.take(2)]
    if (id === 0 && name() === 'dylink.0') [, , parts.bytes, , parts.slots] = Array.from({ length: 5 }, () => from.number())
    if (id === 1) parts.types = from.list(() => from.byte() && [from.take(), from.take()])
    if (id === 2) {
      parts.imports = from.list(() => {
        const one = { from: name(), name: name(), kind: from.byte() }
        return { ...one, type: described[one.kind]() }
      })
    }
    if (id === 3) parts.functions = from.list(() => from.number())
    if (id === 4) [parts.slots] = from.list(described[1])
    if (id === 5) parts.bytes = from.list(described[2])[0] * 65_536
    if (id === 6) parts.globals = from.list(() => from.take(2) && from.expression())
    if (id === 7) parts.exports = from.list(() => ({ name: name(), kind: from.byte(), index: from.number() }))
    if (id === 8) parts.start = from.number()
    if (id === 9) parts.elements = from.list(active(() => from.list(() => from.number())))
    if (id === 10) parts.bodies = from.list(() => from.take())
    if (id === 11) parts.data = from.list(active(() => from.take()))
  }
  return parts
}

/** Copies a function's body. `replace(code, index)` gives the bytes for a call, a global, the memory's size or a type, or nothing to keep them. */
export function rewrite(body, replace) {
  const from = new Reader(body)
  const pieces = []
  let copied = 0
  from.list(() => from.number() + from.byte())
  while (from.at < body.length) {
    const start = from.at
    const code = from.byte()
    const isBlock = code >= 0x02 && code <= 0x04
    let bytes
    if (code === 0x10 || code === 0x23 || code === 0x24 || code === 0x3f || code === 0x40) bytes = replace(code, from.number())
    else if (code === 0x11) {
      bytes = replace(code, from.number())
      from.number()
    } else if (isBlock) {
      const type = from.number(true)
      if (type >= 0) bytes = replace(code, type)
    } else skipImmediates(from, code)
    if (bytes === undefined) continue
    pieces.push(body.subarray(copied, start), Uint8Array.from(bytes))
    copied = from.at
  }
  return Buffer.concat([...pieces, body.subarray(copied)])
}

function skipImmediates(from, code) {
  if (code === 0x0e) from.list(() => from.number())
  if ((code >= 0x0c && code <= 0x0e) || (code >= 0x20 && code <= 0x22) || code === 0x41 || code === 0x42) from.number()
  else if (code >= 0x28 && code <= 0x3e) {
    from.number()
    from.number()
  } else if (code === 0x43 || code === 0x44) from.take(code === 0x43 ? 4 : 8)
  else if (code === 0xfc) {
    const second = from.number()
    if (second === 10 || second === 11) from.take(12 - second)
    else if (second > 7) throw new Error(`instruction 0xfc ${second} is not known`)
  } else if (![0x00, 0x01, 0x05, 0x0b, 0x0f, 0x1a, 0x1b].includes(code) && (code < 0x45 || code > 0xc4)) {
    throw new Error(`instruction 0x${code.toString(16)} is not known`)
  }
}
