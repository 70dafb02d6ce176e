// Links QuickJS, its extensions and the glue into one module whose whole state is its memory and the stack pointer. The extensions are
// shared libraries: https://github.com/WebAssembly/tool-conventions/blob/main/DynamicLinking.md
import { Reader, readParts, rewrite } from './wasm-parts.mjs'

const FUNCTION = 0
const MEMORY = 2
const GLOBAL = 3
const STACK_POINTER = Symbol('the stack pointer')
const UNREACHABLE = [3, 0, 0x00, 0x0b]
/** What the builder calls in the engine. */
const KEPT =
  /^(_initialize|malloc|free|qjs_(init|compile|eval_bytecode|call|run_gc|is_exception|set_\w+|get_(global|exception|string|prop_string|context_ptr|runtime_ptr)|new_(object|string|array_buffer|host_function)))$/
/** What the builder calls in each extension, in this order. */
const SETUP = [/^__wasm_apply_data_relocs$/, /^__wasm_call_ctors$/, /^qjs_ext_\w+_init$/]

export function link({ engine: engineBytes, extensions: extensionBytes, glue: glueBytes }) {
  const modules = [engineBytes, glueBytes, ...extensionBytes].map(readParts)
  const [engine, glue, ...extensions] = modules
  const types = modules.flatMap((module) => module.types)
  const imports = glue.imports.filter(({ from }) => from !== 'env')
  const ends = { type: 0, function: imports.length, bytes: 0, slots: 0 }
  // The allocator uses the engine's first pages and those that it grows itself, so the pages in between are free for the extensions.
  for (const module of modules) {
    module.bases = { ...ends }
    module.called = module.imports.filter(({ kind }) => kind === FUNCTION)
    ends.type += module.types.length
    ends.function += module.functions.length
    ends.bytes += Math.ceil(module.bytes / 4096) * 4096
    ends.slots += module.slots
  }
  const stubs = []
  const elements = []
  /** The functions that can be called, and those that each function calls. */
  const used = new Set()
  const callees = new Map()
  const use = (index) => (used.add(index), leb(index))
  const exported = (module, name) => {
    const found = module.exports.find((one) => one.name === name && one.kind === FUNCTION)
    return found && module.bases.function + found.index - module.called.length
  }
  const resolve = (module, one) => {
    if (imports.includes(one)) return imports.indexOf(one)
    const found = exported(glue, one.name) ?? exported(engine, one.name) ?? exported(module, one.name)
    if (found !== undefined) return found
    if (module === glue || module === engine) throw new Error(`nothing offers ${one.name}`)
    // The extensions name functions of C++ and Mbed TLS that they never call.
    return ends.function + stubs.push(module.bases.type + one.type) - 1
  }
  const importedGlobal = (module, { from, name }) => {
    if (name === '__stack_pointer') return STACK_POINTER
    if (name === '__memory_base' || name === '__table_base') return name === '__memory_base' ? module.bases.bytes : module.bases.slots
    const target = from === 'GOT.func' ? (exported(engine, name) ?? exported(module, name)) : undefined
    if (target === undefined) return 0
    elements.push([0, ...constant(ends.slots), 0x0b, 1, ...use(target)])
    return ends.slots++
  }
  const data = []
  const bodies = modules.flatMap((module) => {
    const functions = [...module.called.map((one) => resolve(module, one)), ...module.functions.map((_, i) => module.bases.function + i)]
    const globals = module.imports.filter(({ kind }) => kind === GLOBAL).map((one) => importedGlobal(module, one))
    for (const value of module.globals) globals.push(module === engine && globals.length === 0 ? STACK_POINTER : value(globals))
    // The start function only computes addresses. It runs here, so that they are constants, and no part of the state.
    const start = module.bodies[module.start - module.called.length]
    if (start !== undefined) new Reader(start.subarray(1)).expression()(globals)
    for (const { offset, content } of module.elements)
      elements.push([0, ...constant(offset(globals)), 0x0b, ...vector(content.map((index) => use(functions[index])))])
    for (const { offset, content } of module.data) data.push(join([0, ...constant(offset(globals)), 0x0b], sized(content)))
    const replace = (calls) => (code, index) => {
      const call = (target) => (calls.push(target), [0x10, ...leb(target)])
      if (code === 0x10) return call(functions[index])
      if (code === 0x11) return [code, ...leb(module.bases.type + index), 0]
      if (code >= 0x3f) return module === glue ? undefined : call(exported(glue, code === 0x3f ? 'size' : 'grow'))
      if (code < 0x10) return [code, ...leb(module.bases.type + index, true)]
      if (globals[index] === STACK_POINTER) return [code, 0]
      if (code === 0x24) throw new Error(`global ${index} is written`)
      return constant(globals[index])
    }
    return module.bodies.map((body, i) => {
      const calls = []
      callees.set(module.bases.function + i, calls)
      return body === start ? UNREACHABLE : sized(rewrite(body, replace(calls)))
    })
  })
  const names = (module, pattern) =>
    module.exports.filter(({ name, kind }) => kind === FUNCTION && pattern.test(name)).map(({ name }) => name)
  const offer = (module, name, as = name) => join(text(as), [FUNCTION], use(exported(module, name)))
  const exports = [
    join(text('memory'), [MEMORY, 0]),
    ...names(glue, /./).map((name) => offer(glue, name)),
    ...names(engine, KEPT).map((name) => offer(engine, name)),
    ...extensions.flatMap((one, i) => SETUP.flatMap((step) => names(one, step)).map((name) => offer(one, name, `setup:${i}:${name}`))),
  ]
  // Every node compiles every function before a workload starts or arrives.
  for (const index of used) for (const callee of callees.get(index) ?? []) used.add(callee)
  const sections = {
    1: types.map(([parameters, results]) => join([0x60], sized(parameters), sized(results))),
    2: imports.map(({ from, name, type }) => join(text(from), text(name), [FUNCTION], leb(glue.bases.type + type))),
    3: [...modules.flatMap(({ functions, bases }) => functions.map((type) => bases.type + type)), ...stubs].map((type) => leb(type)),
    4: [[0x70, 1, ...leb(ends.slots), ...leb(ends.slots)]],
    5: [[0, ...leb(Math.ceil(ends.bytes / 65_536))]],
    6: [[0x7f, 1, ...constant(engine.globals[0]([])), 0x0b]],
    7: exports,
    9: elements,
    10: [...bodies.map((body, i) => (used.has(imports.length + i) ? body : UNREACHABLE)), ...stubs.map(() => UNREACHABLE)],
    11: data,
  }
  return join(engineBytes.subarray(0, 8), ...Object.entries(sections).map(([id, items]) => join([Number(id)], sized(vector(items)))))
}

function leb(number, isSigned = false) {
  const bytes = []
  let rest = number
  for (; isSigned ? rest < -64 || rest > 63 : rest > 127; rest >>= 7) bytes.push((rest & 127) | 128)
  return [...bytes, rest & 127]
}

const join = (...pieces) => Buffer.concat(pieces.map((piece) => (Array.isArray(piece) ? Uint8Array.from(piece) : piece)))
const constant = (number) => [0x41, ...leb(number, true)]
const sized = (bytes) => join(leb(bytes.length), bytes)
const text = (name) => sized(Buffer.from(name))
const vector = (items) => join(leb(items.length), ...items)
