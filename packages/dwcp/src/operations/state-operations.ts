import { isUint8Array } from 'node:util/types'
import { isRecord } from '@dwcp/base'
import { DwcpError } from '@dwcp/interface'
import * as v from 'valibot'
import { ADMINISTER, INSPECT, type Operations, operation } from './entry/operation.js'
import { Count, Flag, NoArguments, NoResult, Text } from './entry/schemas.js'

const Consistency = v.picklist(['eventual', 'strong'])
const Value = v.optional(v.unknown())

/** The operations on the maps of the fleet's state. */
export const STATE_OPERATIONS: Operations = {
  'state.write': operation({
    summary: 'Writes a key of a map, or deletes it if there is no `value`.',
    ...ADMINISTER,
    args: v.object({ map: Text, key: v.string(), value: Value, strong: Flag }),
    result: v.object({ consistency: Consistency, copies: v.optional(Count) }),
    async preview({ map, key, value }, { node: { state } }) {
      const isThere = state.maps().includes(map) && state.map(map).get(key) !== undefined
      if (value === undefined) return [isThere ? `the key ${key} of ${map} would be deleted` : `this node knows no key ${key} of ${map}`]
      return [`the key ${key} of ${map} would be ${isThere ? 'overwritten' : 'added'}`]
    },
    async handle({ map: name, key, value, strong }, { node: { state }, signal }) {
      const map = state.map(name)
      if (strong || map.consistency === 'strong') {
        const options = { consistency: 'strong', signal } as const
        await (value === undefined ? map.delete(key, options) : map.set(key, value, options))
        return { consistency: 'strong' } as const
      }
      if (value === undefined) map.delete(key)
      else map.set(key, value)
      return { consistency: 'eventual', ...(await state.flush({ signal })) } as const
    },
  }),

  'state.get': operation({
    summary: 'Reads a key of a map. Bytes in a value become `{ hex }`.',
    ...INSPECT,
    args: v.object({ map: Text, key: v.string(), strong: Flag }),
    result: v.object({ key: v.string(), value: Value }),
    async handle({ map: name, key, strong }, { node, signal }) {
      const map = node.state.map(name)
      return { key, value: toJson(strong ? await map.get(key, { consistency: 'strong', signal }) : map.get(key)) }
    },
  }),

  'state.maps': operation({
    summary: 'Lists the maps, with all fields of `StateStatus`.',
    ...INSPECT,
    args: NoArguments,
    result: v.object({ storedBytes: Count, maps: v.array(v.object({ name: Text, keys: Count, consistency: Consistency })) }),
    handle: async (_args, { node: { state } }) => ({
      ...state.status(),
      maps: state.maps().map((name) => ({ name, keys: state.map(name).size, consistency: state.map(name).consistency })),
    }),
  }),

  'state.list': operation({
    summary: 'Sends each key of a map as an event.',
    ...INSPECT,
    args: v.object({ map: Text, strong: Flag }),
    result: v.object({ keys: Count }),
    events: v.object({ event: v.literal('key'), key: Text, value: v.unknown() }),
    async handle({ map: name, strong }, { node, send, signal }) {
      const map = node.state.map(name)
      const entries = strong ? await map.entries({ consistency: 'strong', signal }) : map.entries()
      for (const [key, value] of entries) await send({ event: 'key', key, value: toJson(value) })
      return { keys: entries.length }
    },
  }),

  'state.watch': operation({
    summary:
      'Sends each change of a map as an event, until it is cancelled. With `withEntries`, the first event has the `entries` from before the changes.',
    ...INSPECT,
    args: v.object({ map: Text, withEntries: Flag }),
    result: NoResult,
    events: v.union([
      v.object({ event: v.literal('watching'), entries: v.optional(v.unknown()) }),
      v.object({ event: v.picklist(['written', 'deleted']), key: Text, value: v.optional(v.unknown()), author: Text }),
    ]),
    async handle({ map, withEntries }, { node, send, signal }) {
      const changes = node.state.map(map).watch({ signal })
      await send({ event: 'watching', ...(withEntries && { entries: toJson(node.state.map(map).entries()) }) })
      for await (const { key, value, author } of changes)
        await send({ event: value === undefined ? 'deleted' : 'written', key, value: toJson(value), author })
      throw new DwcpError('ERR_CORE_CLOSED', 'the node has closed')
    },
  }),

  'state.conflicts': operation({
    summary: 'Lists the concurrent writes of a key.',
    ...INSPECT,
    args: v.object({ map: Text, key: v.string() }),
    result: v.object({ conflicts: v.array(v.unknown()) }),
    handle: async ({ map, key }, { node }) => ({ conflicts: node.state.map(map).conflicts(key).map(toJson) }),
  }),

  'state.consistency': operation({
    summary: 'Says which consistency a map has, or changes it.',
    ...ADMINISTER,
    isChange: ({ to }) => to !== undefined,
    args: v.object({ map: Text, to: v.optional(Consistency) }),
    result: v.object({ consistency: Consistency }),
    async handle({ map: name, to }, { node, signal }) {
      const map = node.state.map(name)
      if (to !== undefined) await map.setConsistency(to, { signal })
      return { consistency: map.consistency }
    },
  }),
}

/** JSON has no bytes, so they become `{ hex }`. The state limits how deeply values nest. */
function toJson(value: unknown): unknown {
  if (isUint8Array(value)) return { hex: Buffer.from(value).toString('hex') }
  if (Array.isArray(value)) return value.map(toJson)
  return isRecord(value) ? Object.fromEntries(Object.entries(value).map(([name, field]) => [name, toJson(field)])) : value
}
