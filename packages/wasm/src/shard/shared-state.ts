// Takes over from a class whose objects have shared a heap. guest/upgrade/split.ts of @dwcp/program is the other side.

import type { UpgradeReport } from '@dwcp/interface'
import { NODE_REQUEST_BYTE } from '../module/class-module.js'
import type { Effects } from './effects.js'
import { Heap, type Turn } from './heap.js'
import type { Links } from './links.js'
import { type Objects, readMessage } from './objects.js'
import { PRESENCE } from './records.js'
import type { ShardHost } from './shard-host.js'
import type { ShardStore } from './shard-store.js'
import type { Code } from './versions.js'

interface Parts {
  readonly store: ShardStore
  readonly objects: Objects
  readonly effects: Effects
  readonly links: Links
}

const END_OF_PIECE = Uint8Array.of(0)

/**
 * Carries all objects into one heap, only to see that this works and to report it. Then it stores the state of each, with which that
 * enters a heap of its own later. @throws Error if an object cannot be carried.
 */
export function enterSharedState(host: ShardHost, code: Code, { store, objects, effects, links }: Parts): void {
  const inbox: Buffer[] = []
  for (let part = host.receive(); part !== undefined; part = host.receive()) inbox.push(part)
  const heap = new Heap(code.engine)
  heap.load([code.snapshot])
  const run = (call: Turn['call']): readonly (readonly [number, Buffer])[] => {
    const { sent, trap } = heap.run({ call, inbox, ticket: -1, nowMs: host.now(), leadMs: host.lead() }, { ...host, log: () => {} })
    if (trap !== undefined) throw new Error(trap)
    return sent
  }
  run('init')
  const answers = run('enter')
  const entered: { report: UpgradeReport } = JSON.parse(String(answers.at(-1)?.[1]))
  const { state } = store
  let pieces: Uint8Array[] = []
  let lastId = 0
  let warning: string | undefined
  const listeners: Readonly<Record<string, (values: never, body: Buffer) => unknown>> = {
    shard: ([incarnation, lastEffect, feedStart, firstPosition]: unknown[]) =>
      Object.assign(state, { incarnation, lastEffect, feedStart, firstPosition }),
    env: ([env]: unknown[]) => (state.env = env === null ? undefined : JSON.stringify(env)),
    begun: (values, body) => effects.addBegun(values, body),
    link: (values) => links.add(values),
    notice: (values) => links.notify(values),
    object([name, wakeMs]: [string, number | null]) {
      const record = objects.add(name, Buffer.concat(pieces))
      objects.records.setPresence(record, PRESENCE.kept)
      objects.records.setWake(record, (wakeMs ?? Number.POSITIVE_INFINITY) + (code.hasSteadyTimers ? 0 : host.lead()))
      objects.records.write(record)
      ;[pieces, lastId] = [[], record.id]
    },
    slot([session, link, slot]: [string, string | null, number]) {
      links.setSession(lastId, [session, true])
      if (link !== null) links.setSlot(lastId, link, slot)
    },
    shared(names: string[]) {
      warning ??= `objects such as ${names.map((name) => JSON.stringify(name)).join(' and ')} have shared data; each has a copy of it now`
    },
  }
  for (const [, bytes] of run('split')) {
    if (bytes[0] !== NODE_REQUEST_BYTE) pieces.push(bytes, END_OF_PIECE)
    else {
      const [[kind, ...values], body] = readMessage(bytes)
      Reflect.apply(Object(listeners[kind]), undefined, [values, body])
    }
  }
  for (const [ticket, bytes] of answers) if (ticket >= 0) host.answer(ticket, bytes)
  const warnings = [...entered.report.warnings, ...(warning === undefined ? [] : [warning])]
  host.answer(-1, JSON.stringify({ ...entered, report: { ...entered.report, warnings } }))
}
