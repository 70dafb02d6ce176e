// A loop in the product that never ends stops virtual time too, so only another real thread can notice it.
import { Worker } from 'node:worker_threads'

const BEAT_MS = 1000
const STUCK = 'dwcp-sim:stuck'

/** It counts processor time, so that a busy host or a stopped process raises no alarm. The inspector interrupts the main thread. */
const WATCHER = `
const { workerData: { beats, seconds } } = require('node:worker_threads')
const used = () => process.cpuUsage().user / 1e6
let last = { beat: 0, used: used() }
setInterval(() => {
  if (Atomics.load(beats, 0) !== last.beat) last = { beat: Atomics.load(beats, 0), used: used() }
  if (used() - last.used < seconds) return
  const session = new (require('node:inspector').Session)()
  session.connectToMainThread()
  session.post('Runtime.evaluate', { expression: 'process.emit("${STUCK}")' })
}, ${BEAT_MS})`

/** Calls `onStuck` on top of the code that has kept the event loop for so many seconds of processor time. It must end the process. */
export function watchForLoops(seconds: number, onStuck: (stack: string) => never): void {
  const beats = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT))
  setInterval(() => Atomics.add(beats, 0, 1), BEAT_MS).unref()
  process.once(STUCK, () => {
    Error.stackTraceLimit = 20
    // The first lines are those of the interruption.
    onStuck(String(new Error().stack).replace(/^.*at <anonymous>:\d+:\d+\n/s, ''))
  })
  new Worker(WATCHER, { eval: true, execArgv: [], workerData: { beats, seconds } }).unref()
}
