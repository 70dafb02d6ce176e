// How the reads that send events go on in a new call, so that no event is lost or comes twice. Any other read begins with the present state.

export type Json = ReturnType<typeof JSON.parse>

/** What a stream remembers from one call to the next. */
export interface Resumption {
  /** The arguments that the next call needs besides the caller's. Nodes of 3.4.0 refuse them. */
  readonly added?: () => object
  /** Gives what the caller is told of an event. */
  readonly take: (event: Json) => readonly Json[]
}

/** Makes the resumption of an operation that needs one. */
export function resumptionOf(name: string, body: string): Resumption | undefined {
  if (name === 'logs.read') return JSON.parse(body).follow === true ? ofLog(JSON.parse(body).after) : undefined
  if (name === 'state.watch') return ofMap(JSON.parse(body).withEntries === true)
  if (name === 'state.list') return withoutRepeats(({ key }) => key)
  return name === 'spec.wait' ? withoutRepeats((spec) => `${spec.kind} ${spec.name}`) : undefined
}

/** A position follows each batch of lines. They are held back until it has come, since the next call begins at the last one. */
function ofLog(first: string | undefined): Resumption {
  let after = first ?? ''
  let held: Json[] = []
  return {
    added() {
      held = []
      return { after }
    },
    take(event) {
      if ('warning' in event) return [event]
      if (first !== undefined || 'line' in event) held.push(event)
      if ('line' in event) return []
      after = event.position
      return held.splice(0)
    },
  }
}

/** Each call begins with all keys, so that what has changed between two calls can be told. Its author is not known. */
function ofMap(isWanted: boolean): Resumption {
  let known: Map<string, string> | undefined
  return {
    added: () => ({ withEntries: true }),
    take(event) {
      if (event.event === 'written') known?.set(event.key, JSON.stringify(event.value))
      if (event.event === 'deleted') known?.delete(event.key)
      if (event.event !== 'watching') return [event]
      const before = known
      const now = new Map<string, string>(event.entries.map(([key, value]: Json) => [key, JSON.stringify(value)]))
      known = now
      if (before === undefined) return [isWanted ? event : { event: 'watching' }]
      return [...new Set([...before.keys(), ...now.keys()])]
        .filter((key) => before.get(key) !== now.get(key))
        .map((key) => ({
          key,
          author: '',
          ...(now.has(key) ? { event: 'written', value: JSON.parse(now.get(key) ?? '') } : { event: 'deleted' }),
        }))
    },
  }
}

function withoutRepeats(keyOf: (event: Json) => string): Resumption {
  const last = new Map<string, string>()
  return {
    take(event) {
      const text = JSON.stringify(event)
      if (last.get(keyOf(event)) === text) return []
      last.set(keyOf(event), text)
      return [event]
    },
  }
}
