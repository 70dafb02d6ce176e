// Tells the user's code in a snapshot from that of libraries and of the runtime, and finds the variables that it can reach.
import { type EngineHeap, VALUE_BYTES } from './engine-heap.js'

/** A variable of the user's code, or its default export. */
export interface Root {
  /** Its index in the runtime's `moduleVariables`, or its name if no upgrade can read and set it. */
  readonly id: number | string
  /** The address of its value. */
  readonly value: number
  /** The functions that share it. If this is given, the variable lives only as long as one of them. */
  readonly holders?: readonly number[]
}

/** The id of the class that is exported as default. */
const MAIN_CLASS = -1
/** The variables that the engine and the bundler add. */
const GENERATED = /^(<|(import|require|init)_)/

/** The code of one build. It reads these variables of the runtime, so they must keep their names and their meaning. */
export class UserCode {
  /** The proxy `env`, whose values the runtime carries itself. */
  readonly env: number
  readonly #heap: EngineHeap
  readonly #closures: ReadonlySet<number>
  readonly #variables: ReadonlyMap<string, number>
  /** The first line of each file in the bundle. Builds of 3.2.0 and before do not have them, so no code counts as the user's. */
  readonly #files: readonly { readonly line: number; readonly isOwn: boolean }[]

  /** @throws RangeError if that is not the snapshot of a class. */
  constructor(snapshot: EngineHeap) {
    this.#heap = snapshot
    this.#closures = new Set(snapshot.closures())
    this.#variables = snapshot.variables()
    this.env = snapshot.object(this.#variables.get('env'))
    this.#files = this.#objectsIn('sources').map((source) => ({
      line: snapshot.number(snapshot.property(source, 'line') ?? 0) ?? 0,
      isOwn: snapshot.text(snapshot.property(source, 'file') ?? 0) === '',
    }))
  }

  /** Whether a library has made this object of a running heap as a function, after the build. */
  isLateFunction(object: number, heap: EngineHeap): boolean {
    return object !== 0 && heap.isClosure(object) && !this.#closures.has(object) && this.authorOf(object, heap) === 'library'
  }

  authorOf(closure: number, heap: EngineHeap = this.#heap): 'user' | 'library' | 'runtime' {
    const { line, script } = heap.placeOf(closure)
    if (script !== 'program.js') return 'runtime'
    return this.#files.findLast((file) => file.line <= line)?.isOwn ? 'user' : 'library'
  }

  /** @param isListed - Whether the build has `moduleVariables`. Those come first. */
  roots(isListed: boolean): Root[] {
    const heap = this.#heap
    if (this.#files.length === 0) return []
    const listed = this.#objectsIn('moduleVariables').flatMap((variable, id): Root[] => {
      const [first] = heap.captured(heap.object(heap.property(variable, 'get')))
      return first === undefined ? [] : [{ id, value: first[1] }]
    })
    const main = [...heap.keys(heap.object(this.#variables.get('classes')))].find((key) => heap.text(key) === 'default') ?? 0
    const mainName = heap.text(heap.property(heap.object(main + VALUE_BYTES), 'name') ?? 0) ?? 'default'
    const hidden = new Map<number, Root & { readonly holders: number[] }>()
    const others = new Set(listed.map(({ value }) => value))
    for (const closure of this.#closures) {
      const author = this.authorOf(closure)
      for (const [name, value] of author === 'runtime' ? [] : heap.captured(closure)) {
        // A library cannot name a variable of the user's files, so one that it shares is its own.
        if (author === 'library' || GENERATED.test(name)) others.add(value)
        else if (hidden.get(value)?.holders.push(closure) === undefined) hidden.set(value, { id: name, value, holders: [closure] })
      }
    }
    return [
      { id: isListed ? MAIN_CLASS : mainName.replace(/^_|^.*_(?=default$)/, ''), value: main + VALUE_BYTES },
      ...listed,
      ...[...hidden.values()].filter(({ value }) => !others.has(value)),
    ]
  }

  #objectsIn(name: string): number[] {
    const list = this.#heap.object(this.#variables.get(name))
    return list === 0 ? [] : Array.from(this.#heap.items(list), (item) => this.#heap.object(item))
  }
}
