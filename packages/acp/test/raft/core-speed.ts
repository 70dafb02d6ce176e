// Prints the microseconds of CPU time for each entry that three cores in one thread have applied: core-speed.js BATCH SECONDS
import { configurationFrom, NO_MEMBERS, stateOf } from '../../src/raft/configuration.ts'
import type { Message } from '../../src/raft/message.ts'
import { Raft } from '../../src/raft/raft.ts'

const ENTRY_BYTES = 256
const KEPT_ENTRIES = 10_000
const WARM_UP_SECONDS = 0.5

const [batch = 1, seconds = 1] = process.argv.slice(2).map(Number)
const ids = ['a', 'b', 'c']
const configuration = configurationFrom({ ...stateOf(NO_MEMBERS), incoming: ids })
const snapshot = { index: 0, term: 0, configuration }
const members = new Map(ids.map((id, seed) => [id, new Raft(id, { term: 0, vote: undefined, snapshot, entries: [] }, seed)]))
const applied = new Map(ids.map((id) => [id, 0]))

/** Delivers messages until there are none left. */
function settle(): void {
  for (let isBusy = true; isBusy;) {
    isBusy = false
    for (const [id, member] of members) {
      const { committed, messages, write } = member.ready()
      if (write) member.persisted(write)
      const said: readonly Message[] = write ? [...messages, ...write.messages] : messages
      for (const message of said) members.get(message.to)?.step(message)
      applied.set(id, committed.at(-1)?.index ?? applied.get(id) ?? 0)
      isBusy ||= write !== undefined || said.length > 0 || committed.length > 0
    }
  }
}

function commit(leader: Raft, forSeconds: number): number {
  let entries = 0
  let keptFrom = leader.lastIndex
  for (const endMs = performance.now() + forSeconds * 1000; performance.now() < endMs; entries += batch) {
    leader.propose(...Array.from({ length: batch }, () => new Uint8Array(ENTRY_BYTES)))
    settle()
    if (leader.lastIndex < keptFrom + 2 * KEPT_ENTRIES) continue
    keptFrom += KEPT_ENTRIES
    for (const member of members.values()) {
      const mark = member.markAt(keptFrom)
      if (mark) member.compact(mark)
    }
  }
  for (const [id, index] of applied) if (index !== leader.lastIndex) throw new Error(`${id} has applied ${index} of ${leader.lastIndex}`)
  return entries
}

let leader: Raft | undefined
for (let nowMs = 0; !leader; nowMs += 100) {
  for (const member of members.values()) member.tick(nowMs)
  settle()
  leader = [...members.values()].find(({ role }) => role === 'leader')
}
commit(leader, WARM_UP_SECONDS)
const before = process.cpuUsage()
const entries = commit(leader, seconds)
const { system, user } = process.cpuUsage(before)
console.log((system + user) / entries)
