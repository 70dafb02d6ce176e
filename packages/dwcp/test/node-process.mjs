// One node in a process of its own. It does what its parent asks over IPC. It writes each slice that runs here, each change of state
// and each signal that it sends to a file at once, so that a SIGKILL does not lose them.

import { openSync, readFileSync, writeSync } from 'node:fs'
import { setImmediate as turn, setTimeout as wait } from 'node:timers/promises'
import { answerParent } from '@dwcp/sim/process'
import { startNode } from '../dist/index.js'
import { loadWorkload } from '../dist/samples.js'

/** The file for signals and changes of state. Slices, of which there are many, have a file of their own. */
let events
let slices
let node
const QUICK_GROUP = { electionTimeoutMs: 500, heartbeatMs: 50, ownership: { timeoutMs: 1000 } }

const write = (event) => writeSync(events, `${JSON.stringify({ ...event, node: node?.id, pid: process.pid, atMs: Date.now() })}\n`)

/** Kills (or stops) `pid` at once: nothing of this process runs between the look at the phase and the signal. */
function strike({ pid, signal, name }, phase) {
  write({ kind: 'strike', name, phase })
  process.kill(pid, signal)
}

/** Timers are no finer than a millisecond, and a transfer is not much longer. */
async function reach(atMs) {
  while (performance.now() < atMs) await turn()
}

const moduleOf = async (program) => (program.endsWith('.wasm') ? readFileSync(program) : loadWorkload(program))

const calls = {
  async start({ id, dataDirectory, port, peers, trace, closeOnTerm, group }) {
    events = openSync(`${trace}.events`, 'a')
    slices = openSync(`${trace}.slices`, 'a')
    node = await startNode({
      id,
      dataDirectory,
      listen: { port },
      peers,
      plaintext: true,
      ...(group === undefined ? {} : { group: { members: group, ...QUICK_GROUP } }),
      ...(process.env.DWCP_TEST_MODE === undefined ? {} : { mode: process.env.DWCP_TEST_MODE }),
      // Where writes are counted, only the journal is to make any.
      ...(globalThis.dwcpWrites === undefined ? {} : { baselineStoreBytes: 0 }),
      allowFetch: ['127.0.0.1'],
      effects: { echo: (text) => text, later: (text, waitMs) => wait(waitMs, text) },
      wasm: {
        record: (workload, { slice }) => writeSync(slices, `${workload} ${slice}\n`),
        ...(process.env.DWCP_TEST_SLEEP_MS === undefined ? {} : { sleepAfterMs: Number(process.env.DWCP_TEST_SLEEP_MS) }),
      },
    })
    void watch()
    if (closeOnTerm) process.once('SIGTERM', () => void leave())
    return node.workloads()
  },
  async run({ workload, program, ...options }) {
    return node.run(await moduleOf(program), { id: workload, ...options })
  },
  async migrate({ workload, to, blow }) {
    const startedMs = performance.now()
    let phase = 'preparing'
    let due = blow === undefined || blow.phase === undefined ? undefined : blow.phase
    const after = (fromMs) => reach(fromMs + blow.delayMs).then(() => strike(blow, phase))
    let struck = blow !== undefined && due === undefined ? after(startedMs) : undefined
    const onProgress = (progress) => {
      phase = progress.phase
      if (phase !== due) return
      due = undefined
      if (blow.delayMs === 0) strike(blow, phase)
      else struck = after(performance.now())
    }
    try {
      const { epoch, totalMs, pausedMs } = await node.migrate(workload, to, { onProgress, downtimeMs: 1000, exceedDowntime: true })
      phase = 'done'
      return { epoch, totalMs, pausedMs }
    } catch (error) {
      phase = 'failed'
      return { code: error.code ?? 'none', message: error.message }
    } finally {
      await struck
    }
  },
  workloads: async () => node.workloads(),
  end: async ({ workload }) => node.end(workload),
  order: async ({ operation, workload }) => node.operations.call(operation, { workload }),
  upgrade: async ({ workload, program }) => void (await node.upgrade(workload, await moduleOf(program))),
  leader: async () => node.group.status().leader,
  lead: async ({ to }) => node.group.transferLeadership(to),
  async memory() {
    // V8 frees buffers on a thread of its own and Node runs finalizers on a later turn: only the next collection counts what the last found.
    for (let round = 0; round < 3; round += 1) {
      globalThis.gc?.()
      await turn()
    }
    return process.memoryUsage()
  },
  arm: async ({ at, how }) => globalThis.dwcpWrites.arm(at, how),
  fail: async ({ at, count, code }) => globalThis.dwcpWrites.fail(at, count, code),
  writes: async () => globalThis.dwcpWrites.done(),
  close: () => leave(),
}

async function watch() {
  for await (const change of node.changes()) {
    if (change.kind !== 'workload') continue
    const status = node.workloads().find((each) => each.id === change.workload)
    if (status !== undefined) write({ kind: 'status', ...status })
  }
}

async function leave() {
  await node.close()
  leaveParent()
}

const leaveParent = answerParent(calls)
