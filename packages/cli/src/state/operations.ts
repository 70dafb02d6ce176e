import type { DwcpNode, SharedMap } from '@dwcp/core'
import { isFlag, isString, optionalArgument, requiredArgument, text } from '../control/arguments.js'
import { type ControlArguments, type ControlHandler, isRecord } from '../control/serve.js'
import { cliError } from '../errors.js'

/** The operations on the fleet's state that other shells can call. */
export function stateOperations({ state }: Pick<DwcpNode, 'state'>): Readonly<Record<string, ControlHandler>> {
  const mapIn = (args: ControlArguments): SharedMap<unknown> => state.map(text(args, 'map'))
  const keyIn = (args: ControlArguments): string => requiredArgument(args, 'key', isString)
  const isStrong = (args: ControlArguments): boolean => optionalArgument(args, 'strong', isFlag) === true
  return {
    /** Deletes the key if there is no value. */
    async 'state.write'(args, { signal }) {
      const [map, key, value] = [mapIn(args), keyIn(args), args['value']]
      if (isStrong(args) || map.consistency === 'strong') {
        const strong = { consistency: 'strong', signal } as const
        await (value === undefined ? map.delete(key, strong) : map.set(key, value, strong))
        return { consistency: 'strong' }
      }
      if (value === undefined) map.delete(key)
      else map.set(key, value)
      return { consistency: 'eventual', ...(await state.flush({ signal })) }
    },

    async 'state.get'(args, { signal }) {
      const [map, key] = [mapIn(args), keyIn(args)]
      return toJson({ key, value: isStrong(args) ? await map.get(key, { consistency: 'strong', signal }) : map.get(key) })
    },

    'state.maps': async () => ({
      ...state.status(),
      maps: state.maps().map((name) => ({ name, keys: state.map(name).size, consistency: state.map(name).consistency })),
    }),

    async 'state.list'(args, { signal, send }) {
      const entries = isStrong(args) ? await mapIn(args).entries({ consistency: 'strong', signal }) : mapIn(args).entries()
      for (const [key, value] of entries) await send({ event: 'key', key, value: toJson(value) })
      return { keys: entries.length }
    },

    async 'state.watch'(args, { signal, send }) {
      const changes = mapIn(args).watch({ signal })
      await send({ event: 'watching' })
      for await (const { key, value, author } of changes)
        await send({ event: value === undefined ? 'deleted' : 'written', key, value: toJson(value), author })
      throw cliError('ERR_CLI_CONTROL', 'the node has closed')
    },

    'state.conflicts': async (args) => toJson({ conflicts: mapIn(args).conflicts(keyIn(args)) }),

    async 'state.consistency'(args, { signal }) {
      const to = optionalArgument(args, 'to', (value) => value === 'eventual' || value === 'strong')
      if (to !== undefined) await mapIn(args).setConsistency(to, { signal })
      return { consistency: mapIn(args).consistency }
    },
  }
}

/** JSON has no bytes, so they become `{ hex }`. The state limits how deeply values nest. */
function toJson(value: unknown): unknown {
  if (value instanceof Uint8Array) return { hex: Buffer.from(value).toString('hex') }
  if (Array.isArray(value)) return value.map(toJson)
  return isRecord(value) ? Object.fromEntries(Object.entries(value).map(([name, field]) => [name, toJson(field)])) : value
}
