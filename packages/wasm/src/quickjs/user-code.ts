// Tells the user's code in a snapshot from that of libraries and of the runtime, and finds the variables that it can reach.
import { CLASS, type EngineHeap, VALUE_BYTES } from './engine-heap.js'

/** A variable of the user's code, or its default export. */
export interface Root {
  /** Its index in the runtime's `moduleVariables`, or its name if no upgrade can read and set it. */
  readonly id: number | string
  /** The address of its value. */
  readonly value: number
  /** The functions that share it. If this is given, the variable lives only as long as one of them. */
  readonly holders?: readonly number[]
  /** Whether it is a global, such as `Math`, to which the user's files assign properties. */
  readonly isGlobal?: boolean
}

interface SourceFile {
  /** Its first line in the bundle. */
  readonly line: number
  readonly library: string | undefined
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
  /** Builds of 3.2.0 and before do not list their files, so all their code counts as the user's. */
  readonly #files: readonly SourceFile[]
  /** The address of the default export's value. */
  readonly #main: number
  readonly #declared: ReadonlySet<number>

  /** @throws RangeError if that is not the snapshot of a class. */
  constructor(snapshot: EngineHeap) {
    this.#heap = snapshot
    this.#closures = new Set(snapshot.closures())
    this.#variables = snapshot.variables()
    this.env = snapshot.object(this.#variables.get('env'))
    this.#files = this.#objectsIn('sources').map((source) => {
      const [place, file] = ['place', 'file'].map((key) => snapshot.text(snapshot.property(source, key) ?? 0))
      return { line: snapshot.number(snapshot.property(source, 'line') ?? 0) ?? 0, library: file === '' ? undefined : `${place}/${file}` }
    })
    const classes = snapshot.keys(snapshot.object(this.#variables.get('classes')))
    this.#main = ([...classes].find((key) => snapshot.text(key) === 'default') ?? 0) + VALUE_BYTES
    // The list has the functions of top-level variables in the order of the bundle, and inner functions only after the default export.
    const known = this.#objectsIn('known')
    const functionOf = (entry: number): number => snapshot.object(snapshot.property(entry, 'value'))
    const fileOf = (entry: number): string | undefined =>
      snapshot.text(snapshot.property(snapshot.object(snapshot.property(entry, 'source')), 'file') ?? 0)
    const mainAt = known.findIndex((entry) => functionOf(entry) === snapshot.object(this.#main))
    this.#declared = new Set(known.filter((entry, at) => at < mainAt && fileOf(entry) !== '').map(functionOf))
  }

  /** Whether a function is a variable of a library's top level. Any other may have been made for the user, and hold the user's data. */
  isDeclaredByLibrary(closure: number): boolean {
    return this.#declared.has(closure)
  }

  authorOf(closure: number): 'user' | 'library' | 'runtime' {
    if (this.#heap.placeOf(closure).script !== 'program.js') return 'runtime'
    return this.libraryOf(closure) === undefined ? 'user' : 'library'
  }

  /** The package and the file that have the code of a function of the bundle, unless that is the user's. */
  libraryOf(closure: number): string | undefined {
    const { line } = this.#heap.placeOf(closure)
    const file = this.#files.findLast((one) => one.line <= line)
    return file === undefined && this.#files.length > 0 ? 'the bundler' : file?.library
  }

  /** @param isListed - Whether the build has `moduleVariables`. Those come first. */
  roots(isListed: boolean): Root[] {
    const heap = this.#heap
    const listed = this.#objectsIn('moduleVariables').flatMap((variable, id): Root[] => {
      const [first] = heap.captured(heap.object(heap.property(variable, 'get')))
      const isGlobal = heap.text(heap.property(variable, 'place') ?? 0) === 'global'
      return first === undefined ? [] : [{ id, value: first[1], isGlobal }]
    })
    const mainName = heap.text(heap.property(heap.object(this.#main), 'name') ?? 0) ?? 'default'
    const hidden = new Map<number, Root & { readonly holders: number[] }>()
    const others = new Set(listed.map(({ value }) => value))
    for (const closure of this.#closures) {
      const author = this.authorOf(closure)
      for (const [name, value] of author === 'runtime' ? [] : heap.captured(closure)) {
        // A library cannot name a variable of the user's files, so one that it shares is its own.
        if (author === 'library' || GENERATED.test(name) || this.#isNamespace(name, value)) others.add(value)
        else if (hidden.get(value)?.holders.push(closure) === undefined) hidden.set(value, { id: name, value, holders: [closure] })
      }
    }
    return [
      { id: isListed ? MAIN_CLASS : mainName.replace(/^_|^.*_(?=default$)/, ''), value: this.#main },
      ...listed,
      ...[...hidden.values()].filter(({ value }) => !others.has(value)),
    ]
  }

  /** The names of the roots that the runtime cannot watch, and of their static fields. The default export is called `default`. */
  unwatchedAmong(roots: readonly Root[]): string[] {
    const heap = this.#heap
    const names = roots.flatMap(({ id, value }) => {
      if (typeof id === 'number') return []
      const name = value === this.#main ? 'default' : id
      const object = heap.object(value)
      const fields = object !== 0 && heap.classOf(object) === CLASS.closure ? [...heap.properties(object)] : []
      return [name, ...fields.flatMap(([key]) => (key === 'name' || key === 'length' ? [] : `${name}.${key}`))]
    })
    return [...new Set(names)]
  }

  /**
   * What the constructors of a running class have changed: the keys of each object, and for 0 the ids of variables.
   * guest/upgrade/variable-watch.ts of @dwcp/program notes that.
   */
  changedByConstructors(now: EngineHeap): ReadonlyMap<number, ReadonlySet<string>> {
    const map = this.#heap.object(this.#variables.get('changedByConstructors'))
    const keysAt = (set: number): Set<string> => new Set(Array.from(now.keys(now.object(set)), (key) => now.text(key) ?? ''))
    return new Map(map === 0 ? [] : Array.from(now.keys(map), (holder) => [now.object(holder), keysAt(holder + VALUE_BYTES)]))
  }

  /** The bundler's object for `import * as` only has getters for the variables of a file. */
  #isNamespace(name: string, value: number): boolean {
    const object = /_exports\d*$/.test(name) ? this.#heap.object(value) : 0
    return object !== 0 && this.#heap.accessors(object).next().done !== true && this.#heap.properties(object).next().done === true
  }

  #objectsIn(name: string): number[] {
    const list = this.#heap.object(this.#variables.get(name))
    return list === 0 ? [] : Array.from(this.#heap.items(list), (item) => this.#heap.object(item))
  }
}
