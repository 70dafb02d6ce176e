// One end of the suite `rdma`.
import { createHook } from 'node:async_hooks'
import { createHash, randomFillSync } from 'node:crypto'
import { answerParent } from '../../harness/process.js'
import { type End, type Meeting, rdmaEnd, socketSource, socketTarget, type Way, type Work } from './ends.js'

let end: End
let countsCallbacks = false
let callbacks = 0
/** Node calls this before each callback into JavaScript, also for those of an addon. */
const counter = createHook({ before: () => void (callbacks += 1) })

answerParent({
  async open({ way, work, isSource }: { way: Way; work: Work; isSource: boolean }) {
    countsCallbacks = work.countsCallbacks ?? false
    if (way === 'shm' || way === 'tcp;ofi_rxm') end = await rdmaEnd(way, work, isSource)
    else end = isSource ? await socketSource(way, work) : socketTarget(way, work)
    return end.meeting
  },
  meet: (other: Meeting) => end.meet(other),
  refill: async () => void randomFillSync(end.memory()),
  async run() {
    const start = performance.now()
    await end.run()
    return (performance.now() - start) / 1000
  },
  async startCounting() {
    callbacks = 0
    if (countsCallbacks) counter.enable()
  },
  async stopCounting() {
    counter.disable()
    return callbacks
  },
  async cpuSeconds() {
    const { user, system } = process.cpuUsage()
    return (user + system) / 1e6
  },
  digest: async () => createHash('sha256').update(end.memory()).digest('hex'),
  close: () => end.close(),
})
