// Joins the engine to the program ABI: it is the event loop, and the runtime's one native function. It is AssemblyScript without a heap or
// static data, since the memory belongs to the engine. A value of the engine is a pointer, which its owner drops.
@external('dwcp', 'random') declare function random(): f64
@external('dwcp', 'now') declare function now(): f64
@external('dwcp', 'receive') declare function receive(pointer: usize, capacity: i32): i32
@external('dwcp', 'reply') declare function reply(pointer: usize, length: i32): void
@external('dwcp', 'hold') declare function hold(): i32
@external('dwcp', 'answer') declare function answer(ticket: i32, pointer: usize, length: i32): void
@external('dwcp', 'log') declare function log(pointer: usize, length: i32): void
@external('dwcp', 'wake') declare function wake(atMs: f64): void
@external('dwcp', 'note') declare function note(pointer: usize, length: i32): void
@external('dwcp', 'fail') declare function fail(pointer: usize, length: i32): void
@external('dwcp', 'crypto') declare function openSsl(pointer: usize, length: i32): i32
@external('wasi_snapshot_preview1', 'clock_time_get') declare function timeOfDay(id: i32, precision: i64, at: usize): i32
@external('wasi_snapshot_preview1', 'random_get') declare function secretBytes(pointer: usize, length: i32): i32

@external('env', 'malloc') declare function malloc(size: i32): usize
@external('env', 'free') declare function free(pointer: usize): void
@external('env', 'memchr') declare function find(pointer: usize, byte: i32, length: i32): usize
@external('env', 'qjs_call') declare function call(fn: usize, self: usize, count: i32, values: usize): usize
@external('env', 'qjs_free_value') declare function drop(value: usize): void
@external('env', 'qjs_new_string') declare function newString(pointer: usize, length: i32): usize
@external('env', 'qjs_new_number') declare function newNumber(value: f64): usize
@external('env', 'qjs_new_array') declare function newArray(): usize
@external('env', 'qjs_new_uint8_array') declare function newBytes(pointer: usize, length: i32): usize
@external('env', 'qjs_get_undefined') declare function newUndefined(): usize
@external('env', 'qjs_get_float64') declare function numberOf(value: usize): f64
@external('env', 'qjs_get_string_len') declare function textOf(value: usize, lengthAt: usize): usize
@external('env', 'qjs_free_cstring') declare function dropText(pointer: usize): void
@external('env', 'qjs_get_array_buffer') declare function bytesOf(value: usize, lengthAt: usize): usize
@external('env', 'qjs_get_class_id') declare function classOf(value: usize): i32
@external('env', 'qjs_is_exception') declare function isException(value: usize): i32
@external('env', 'qjs_is_uncatchable_error') declare function isUncatchable(value: usize): i32
@external('env', 'qjs_get_exception') declare function takeException(): usize
@external('env', 'qjs_promise_state') declare function stateOf(promise: usize): i32
@external('env', 'qjs_promise_result') declare function resultOf(promise: usize): usize
@external('env', 'qjs_is_job_pending') declare function hasJob(): i32
@external('env', 'qjs_execute_pending_job') declare function runJob(): i32
@external('env', 'qjs_set_gc_threshold') declare function collectAt(bytes: i32): void
@external('env', 'qjs_run_gc') declare function collect(): void
@external('env', 'qjs_set_max_stack_size') declare function limitStack(bytes: i32): void
@external('env', 'qjs_get_runtime_ptr') declare function runtime(): usize
@external('env', 'qjs_get_context_ptr') declare function context(): usize
@external('env', 'JS_GetOwnPropertyNames') declare function listKeys(context: usize, listAt: usize, countAt: usize, value: i64, kinds: i32): i32
@external('env', 'JS_FreePropertyEnum') declare function dropKeys(context: usize, list: usize, count: i32): void
@external('env', 'JS_AtomToValue') declare function keyOf(context: usize, atom: i32): i64
@external('env', 'JS_SetPropertyUint32') declare function setItem(context: usize, list: i64, index: i32, value: i64): i32

// The variables lie below the lowest address that the engine's stack may reach.
@inline const ENTRY: usize = 1024
@inline const LENGTH: usize = 1028
@inline const LIST: usize = 1032
@inline const BUSY: usize = 1036
@inline const MAX_PAGES: usize = 1040
@inline const RESERVE: usize = 1044
@inline const WAKE: usize = 1048
@inline const MAX_STEPS: usize = 1056
@inline const STEPS: usize = 1064
@inline const HAS_REJECTIONS: usize = 1072
@inline const MUST_START: usize = 1076
@inline const IS_ENTERING: usize = 1080
@inline const PAGES: usize = 1084
@inline const ARGUMENTS: usize = 1088
@inline const IS_OWN_HEAP: usize = 1104
@inline const FIRST_BLOCK: usize = 1108
@inline const USED: usize = 1112
@inline const USES: usize = 1116
@inline const GRANTED: usize = 1120
@inline const LEAD: usize = 1128
@inline const INBOX: usize = 4096
@inline const INBOX_BYTES = 65536

@inline const MAX_MESSAGE_BYTES = 1 << 20
/** Is enough to say where the program was when its memory ran out. */
@inline const RESERVE_BYTES = 256 << 10
/** The engine asks `host_interrupt` once in this many jumps and calls. */
@inline const STEPS_OF_POLL = 10000
/** A promise's job takes about as long as this many. */
@inline const STEPS_OF_JOB = 50
@inline const STEPS_OF_END = 10000000
/** The first bytes of the notice of a trap: `!["t`. */
@inline const NOTICE_HEAD: u32 = 0x74225b21
/** Where the engine counts the bytes that it has allocated: `malloc_state.malloc_size` of its `JSRuntime`. */
@inline const MALLOC_SIZE_AT = 24
@inline const PRIVATE_KEYS = 4
/** Where an object has its shape, and where that counts the properties. */
@inline const SHAPE_AT = 12
@inline const COUNT_AT = 24
@inline const PROXY_CLASS = 51
@inline const FULFILLED = 1
@inline const IS_IN_USE: u32 = 2

// guest/host.ts has the same numbers.
const enum Event { Start, Request, Timer, Leave, Enter, Stop, Thrown, Rejected, Handled, Settled, Rewind, Split, Filled, Ended, Stepped }
const enum Operation { Random, Wake, Busy, Log, Fail, Answer, NextPart, ClassOf, PrivateKeys, Note, Hold, RunJobs, IsEntering, ResultOf, Collect, Grant, TakeUses, KeyCount, StepsLeft, Crypto }
const enum Use { Clock = 1, Randomness = 2, Job = 4 }
const enum Reason { Steps, Memory, Granted }

/** The builder calls this before it runs the user's code. `firstBlock` is where the allocator's growing segment begins. */
export function prepare(entry: usize, maxPages: i32, maxSteps: f64, firstBlock: usize): void {
  store<usize>(FIRST_BLOCK, firstBlock)
  store<usize>(ENTRY, entry)
  store<i32>(MAX_PAGES, maxPages)
  store<f64>(MAX_STEPS, maxSteps)
  store<f64>(STEPS, maxSteps)
  store<f64>(WAKE, Infinity)
  store<usize>(RESERVE, malloc(RESERVE_BYTES))
}

/** Calls the runtime, and drops the values, of which 0 is none. */
function tell(event: i32, first: usize = 0, second: usize = 0, third: usize = 0): void {
  const kind = newNumber(event)
  store<usize>(ARGUMENTS, kind)
  store<usize>(ARGUMENTS + 4, first)
  store<usize>(ARGUMENTS + 8, second)
  store<usize>(ARGUMENTS + 12, third)
  const result = call(load<usize>(ENTRY), kind, third ? 4 : second ? 3 : first ? 2 : 1, ARGUMENTS)
  const hasThrown = isException(result)
  drop(result)
  drop(kind)
  if (first) drop(first)
  if (second) drop(second)
  if (third) drop(third)
  if (!hasThrown) return
  if (event == Event.Thrown || event == Event.Stop) unreachable()
  report()
}

/** The engine lets nothing catch the error for a string that is too long, so changes may be half done. */
function report(): void {
  const error = takeException()
  if (isUncatchable(error)) stop(Reason.Memory, error)
  tell(Event.Thrown, error)
}

/** One turn of the event loop: an event, and all jobs of promises that follow from it. */
function turn(event: i32, first: usize = 0, second: usize = 0, third: usize = 0): void {
  const isForAllObjects = !load<i32>(IS_OWN_HEAP) && (event == Event.Leave || event == Event.Enter || event >= Event.Rewind)
  store<f64>(STEPS, load<f64>(MAX_STEPS) * (isForAllObjects ? 20 : 1))
  tell(event, first, second, third)
  runJobs()
  if (event <= Event.Timer) endTurn()
  if (!load<i32>(IS_OWN_HEAP)) account(isForAllObjects)
  if (!load<i32>(HAS_REJECTIONS)) return
  store<i32>(HAS_REJECTIONS, 0)
  tell(Event.Settled)
}

/** What the runtime does then is bounded, and its steps are not the program's. */
function endTurn(): void {
  const left = load<f64>(STEPS)
  store<f64>(STEPS, load<f64>(MAX_STEPS) + STEPS_OF_END)
  tell(Event.Ended)
  store<f64>(STEPS, left)
}

/** Tells the runtime what a turn has kept, if the heap is past its limit or was so before. */
function account(isForAllObjects: bool): void {
  const former = <f64>load<u32>(USED)
  store<u32>(USED, load<u32>(runtime() + MALLOC_SIZE_AT))
  const used = <f64>load<u32>(USED)
  if (!isForAllObjects && max(used, former) > limit()) tell(Event.Filled, newNumber(used - former), newNumber(full()))
}

/** How much a shared heap may hold. A part of the memory that its node grants stays free, so that it can still read and delete. */
function limit(): f64 {
  const built = <f64>load<i32>(MAX_PAGES) * 65536
  const granted = load<f64>(GRANTED)
  const room = granted - <f64>(load<usize>(FIRST_BLOCK) + RESERVE_BYTES)
  return granted > 0 ? min(built, room - max(room / 5, min(room / 3, <f64>(4 << 20)))) : built
}

/** Is 0 while a shared heap has room, 1 if it is past the limit of its build, and 2 if it is past a lower one of its node. */
export function full(): i32 {
  if (<f64>load<u32>(USED) <= limit()) return 0
  return limit() < <f64>load<i32>(MAX_PAGES) * 65536 ? 2 : 1
}

function runJobs(): void {
  while (hasJob()) {
    // The engine's own count ends an endless chain of jobs, at a place that has a line.
    store<f64>(STEPS, load<f64>(STEPS) - STEPS_OF_JOB)
    if (runJob() < 0) report()
  }
}

/** Lets the runtime look at the stack and trap. The engine may be in the middle of a change, so its collector must not run. */
function stop(reason: i32, error: usize = 0): void {
  const reserve = load<usize>(RESERVE)
  if (!reserve) unreachable()
  store<usize>(RESERVE, 0)
  store<f64>(STEPS, Infinity)
  free(reserve)
  collectAt(-1)
  limitStack(0)
  tell(Event.Stop, newNumber(reason), error)
}

/** Takes the place of `memory.size` in the engine. A memory cannot shrink, so an object may wake in one that is larger than its heap. */
export function size(): i32 {
  return load<i32>(PAGES) || memory.size()
}

/** Takes the place of `memory.grow` in the engine, where a lack of memory would be an exception that leaves changes half done. */
export function grow(pages: i32): i32 {
  // There is no limit before `prepare`, and none while the program is being stopped.
  const former = size()
  // A shared heap gets a quarter more, for the allocator's gaps and so that it can still read and delete when it is full.
  const maxPages = load<i32>(MAX_PAGES) + (load<i32>(IS_OWN_HEAP) ? 0 : load<i32>(MAX_PAGES) / 4)
  const isAllowed = !load<usize>(RESERVE) || former + pages <= maxPages
  const missing = former + pages - memory.size()
  if (!isAllowed || (missing > 0 && memory.grow(missing) < 0)) {
    stop(isAllowed ? Reason.Granted : Reason.Memory)
    return -1
  }
  store<i32>(PAGES, former + pages)
  return former
}

export function host_interrupt(): i32 {
  store<f64>(STEPS, load<f64>(STEPS) - STEPS_OF_POLL)
  if (load<f64>(STEPS) < 0) stop(Reason.Steps)
  return 0
}

/** Returns where the next request lies, with its length in LENGTH, or 0. */
function next(): usize {
  let pointer = INBOX
  let length = receive(pointer, INBOX_BYTES)
  if (length == -1) return 0
  if (length < 0) {
    pointer = malloc(-length)
    length = receive(pointer, -length)
  }
  store<i32>(LENGTH, length)
  return pointer
}

function serveRequest(): bool {
  const pointer = next()
  if (!pointer) return false
  const length = load<i32>(LENGTH)
  const zero = find(pointer, 0, length)
  const headBytes = zero ? <i32>(zero - pointer) : length
  const head = newString(pointer, headBytes)
  const body: usize = zero ? newBytes(zero + 1, length - headBytes - 1) : 0
  if (pointer != INBOX) free(pointer)
  turn(Event.Request, newNumber(hold()), head, body)
  return true
}

/** The main object is made by what is called next, since only that shows whether this is an upgrade. */
export function init(): void {
  store<i32>(MUST_START, 1)
}

/** Says that timers go by `now`, so that the host may set the time of day back. */
export function steadyTimers(): void {}

/** Tells the runtime when the difference between `now` and the time of day has changed. */
function followClock(): void {
  const former = load<f64>(LEAD)
  timeOfDay(0, 0, LEAD)
  const lead = floor(now() - <f64>(load<u64>(LEAD) / 1000) / 1000 + 0.5)
  store<f64>(LEAD, lead)
  if (lead != former) turn(Event.Stepped, newNumber(lead))
}

function start(): void {
  followClock()
  if (!load<i32>(MUST_START)) return
  store<i32>(MUST_START, 0)
  turn(Event.Start)
}

/** Requests and timers take turns. A request comes first, since after a trap it names the timer that must not run again. */
export function step(budget: i32): i32 {
  start()
  for (let left = budget; left >= 0; left--) {
    const hasServed = serveRequest()
    // Another notice may follow, and name the timer that is due.
    if (hasServed && load<u32>(INBOX) == NOTICE_HEAD) store<u32>(INBOX, 0)
    else if (load<f64>(WAKE) <= now()) turn(Event.Timer)
    else if (!hasServed) {
      wake(load<f64>(WAKE))
      return 0
    }
  }
  return 1
}

export function busy(): i32 {
  return load<i32>(BUSY)
}

/** This instance ends afterwards, so it needs neither a limit nor a collector. */
export function leave(): void {
  start()
  store<i32>(MAX_PAGES, 65536)
  collectAt(-1)
  turn(Event.Leave)
}

export function rewind(): void {
  start()
  turn(Event.Rewind)
}

export function enter(): void {
  store<i32>(IS_ENTERING, 1)
  start()
  collectAt(-1)
  turn(Event.Enter)
  store<i32>(IS_ENTERING, 0)
  // The parts would else be stored with the object.
  if (load<i32>(IS_OWN_HEAP)) collect()
  collectAt(size() << 16)
}

/** The host of a class that sleeps calls this and the next two in the place of `init` and `step`, so that each call is one turn. */
export function serve(): void {
  store<i32>(IS_OWN_HEAP, 1)
  followClock()
  serveRequest()
}

export function fire(): void {
  followClock()
  if (load<f64>(WAKE) <= now()) turn(Event.Timer)
}

export function due(): f64 {
  return load<f64>(WAKE)
}

/**
 * Erases up to `maxBytes` of each free block of the engine's allocator, dlmalloc, which would else be stored with the object. A block has
 * its size and its flags at byte 4, and a free one its links in the first 32 bytes.
 */
export function eraseFree(maxBytes: u32): void {
  const end = <u64>size() << 16
  for (let at = <u64>load<usize>(FIRST_BLOCK) - 8; at + 8 <= end; ) {
    const head = load<u32>(<usize>at + 4)
    const length = head & ~7
    if (length < 16 || at + length > end) return
    if (!(head & IS_IN_USE) && length > 32) memory.fill(<usize>at + 32, 0, min(length - 32, maxBytes))
    at += length
  }
}

export function steps(): f64 {
  return max<f64>(0, load<f64>(MAX_STEPS) - load<f64>(STEPS))
}

/** Cuts the state that `enter` has taken into one for each object. This instance ends afterwards. */
export function split(): void {
  store<i32>(MAX_PAGES, 65536)
  collectAt(-1)
  turn(Event.Split)
}

/** host(operation, value, text, buffer) */
export function host_call(name: usize, nameLength: i32, self: usize, count: i32, values: usize): usize {
  const operation = <i32>numberOf(load<usize>(values))
  if (operation == Operation.Random) {
    use(Use.Randomness)
    return newNumber(random())
  }
  if (operation == Operation.TakeUses) return newNumber(takeUses())
  if (operation == Operation.StepsLeft) return newNumber(load<f64>(STEPS))
  if (operation == Operation.NextPart) return nextPart()
  if (operation == Operation.Hold) return newNumber(hold())
  if (operation == Operation.IsEntering) return newNumber(load<i32>(IS_ENTERING))
  if (operation == Operation.RunJobs || operation == Operation.Collect) {
    if (operation == Operation.RunJobs) runJobs()
    else collect()
    return newUndefined()
  }
  const value = load<usize>(values + 4)
  if (operation == Operation.ResultOf) return stateOf(value) == FULFILLED ? resultOf(value) : newUndefined()
  if (operation == Operation.ClassOf) return newNumber(classOf(value))
  if (operation == Operation.KeyCount) return newNumber(classOf(value) == PROXY_CLASS ? -1 : load<i32>(load<usize>(load<usize>(value) + SHAPE_AT) + COUNT_AT))
  if (operation == Operation.Crypto) return newNumber(openSsl(bytesOf(value, LENGTH), load<i32>(LENGTH)))
  if (operation == Operation.PrivateKeys) return privateKeys(value)
  if (operation == Operation.Answer) return newNumber(send(<i32>numberOf(value), load<usize>(values + 8), count > 3 ? load<usize>(values + 12) : 0))
  if (operation == Operation.Wake) store<f64>(WAKE, numberOf(value))
  else if (operation == Operation.Grant) store<f64>(GRANTED, numberOf(value))
  else if (operation == Operation.Busy) store<i32>(BUSY, <i32>numberOf(value))
  else {
    const text = textOf(value, LENGTH)
    if (operation == Operation.Log) log(text, load<i32>(LENGTH))
    else if (operation == Operation.Note) note(text, load<i32>(LENGTH))
    else fail(text, load<i32>(LENGTH))
    dropText(text)
  }
  return newUndefined()
}

function use(what: i32): void {
  store<i32>(USES, load<i32>(USES) | what)
}

function takeUses(): i32 {
  const uses = load<i32>(USES) | (hasJob() ? Use.Job : 0)
  store<i32>(USES, 0)
  return uses
}

/** Answers a ticket, or replies if that is -1. Returns the length, and sends nothing if that is too much. */
function send(ticket: i32, head: usize, buffer: usize): i32 {
  const text = textOf(head, LENGTH)
  let length = load<i32>(LENGTH)
  let whole = text
  if (buffer) {
    const body = bytesOf(buffer, LENGTH)
    const bodyBytes = load<i32>(LENGTH)
    whole = malloc(length + 1 + bodyBytes)
    // The text ends in the zero byte that parts it from the body.
    memory.copy(whole, text, length + 1)
    memory.copy(whole + length + 1, body, bodyBytes)
    length += 1 + bodyBytes
  }
  if (length <= MAX_MESSAGE_BYTES) {
    if (ticket < 0) reply(whole, length)
    else answer(ticket, whole, length)
  }
  if (buffer) free(whole)
  dropText(text)
  return length
}

function nextPart(): usize {
  const pointer = next()
  if (!pointer) return newUndefined()
  const text = newString(pointer, load<i32>(LENGTH))
  if (pointer != INBOX) free(pointer)
  return text
}

/** To the engine, a #private field is a property whose key is a symbol that JavaScript cannot list. */
function privateKeys(value: usize): usize {
  const keys = newArray()
  if (listKeys(context(), LIST, LENGTH, load<i64>(value), PRIVATE_KEYS) < 0) unreachable()
  const list = load<usize>(LIST)
  const count = load<i32>(LENGTH)
  for (let i = 0; i < count; i++) setItem(context(), load<i64>(keys), i, keyOf(context(), load<i32>(list + 8 * i + 4)))
  dropKeys(context(), list, count)
  return keys
}

export function host_promise_rejection(promise: usize, reason: usize, isHandled: i32): void {
  store<i32>(HAS_REJECTIONS, 1)
  tell(isHandled ? Event.Handled : Event.Rejected, promise, reason)
}

// What else the engine imports. It has no time zone, no modules and no files.
export function clock_time_get(id: i32, precision: i64, at: usize): i32 { use(Use.Clock); return timeOfDay(0, precision, at) }
export function random_get(pointer: usize, length: i32): i32 { use(Use.Randomness); return secretBytes(pointer, length) }
export function host_get_timezone_offset(high: i32, low: i32): i32 { return 0 }
export function host_module_normalize(base: usize, name: usize): usize { return 0 }
export function host_module_load(name: usize, lengthAt: usize): usize { return 0 }
export function fd_write(fd: i32, parts: usize, count: i32, writtenAt: usize): i32 { return 8 }
export function fd_close(fd: i32): i32 { return 8 }
export function fd_fdstat_get(fd: i32, at: usize): i32 { return 8 }
export function fd_seek(fd: i32, offset: i64, whence: i32, at: usize): i32 { return 8 }
