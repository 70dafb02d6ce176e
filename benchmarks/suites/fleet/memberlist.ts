import { readdir, readFile } from 'node:fs/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Measurement } from '../../harness/suite.js'
import { IN_NEW_NETWORK, ObservedFleet, sentBytes } from '../membership/detection-case.js'

interface Size {
  readonly nodes: number
  readonly settleMs: number
  readonly gapMs: number
}

const FIRST_PORT = 7000
const NEWCOMERS = 5
/** It covers a full exchange of each member, which comes every 150 s among 500. */
const REST_MS_PER_MEMBER = 300
const REST_MS_MIN = 60_000

/** What a member of hashicorp/memberlist costs. All are in one process, and only gossip: they sign nothing, and have no state or group. */
export async function measureMemberlist(program: string, { nodes, settleMs, gapMs }: Size): Promise<Measurement> {
  using fleet = new ObservedFleet(600_000)
  const members = Array.from({ length: nodes + NEWCOMERS }, (_, at) => ({ id: `n${at}`, port: FIRST_PORT + at }))
  const seed = { id: 'n0', port: FIRST_PORT }
  const all = await fleet.start('unshare', [...IN_NEW_NETWORK, program], { seed, members: members.slice(0, nodes) })
  await fleet.until('all members know each other', () => fleet.alive.size === nodes * (nodes - 1))
  await sleep(settleMs)
  const look = async (): Promise<readonly [seconds: number, processorMs: number, bytes: number]> => [
    performance.now() / 1000,
    await processorMs(all.pid),
    await sentBytes(all),
  ]
  const [beganAt, processorBefore, bytesBefore] = await look()
  await sleep(Math.max(REST_MS_MIN, nodes * REST_MS_PER_MEMBER))
  const [restedAt, processorRested, bytesRested] = await look()
  const files = (await readdir(`/proc/${all.pid}/fd`)).length
  for (const member of members.slice(nodes)) {
    await fleet.start('nsenter', ['--net', `--target=${all.pid}`, program], { seed, members: [member] })
    await sleep(gapMs)
  }
  await sleep(gapMs)
  const [joinedAt, processorJoined] = await look()
  const rest = (processorRested - processorBefore) / (restedAt - beganAt)
  return {
    'processor at rest: median node': rest / nodes,
    'traffic at rest: median node': (bytesRested - bytesBefore) / (restedAt - beganAt) / nodes,
    'open files: median node': files / nodes,
    'processor for a join: median node': (processorJoined - processorRested - rest * (joinedAt - restedAt)) / NEWCOMERS / nodes,
  }
}

/** The kernel counts each thread's time in nanoseconds, and Go ends no thread. */
async function processorMs(pid: number | undefined): Promise<number> {
  const threads = await readdir(`/proc/${pid}/task`)
  const lines = await Promise.all(threads.map((thread) => readFile(`/proc/${pid}/task/${thread}/schedstat`, 'utf8')))
  return lines.reduce((sum, line) => sum + Number.parseInt(line, 10), 0) / 1e6
}
