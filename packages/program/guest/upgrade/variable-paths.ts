// Names a variable of the user's files, a static field or a part of one, so that the next program finds its own.
import { host, type ModuleVariable, PRIVATE_KEYS } from '../host.js'
import { classes, type Fields } from '../objects.js'

/** docs/internals/wire/programs.md says what each means. */
type How = 'set' | 'add' | 'delete' | 'fill' | 'cached' | 'define' | 'lock' | 'hidden'

/** As the node tells it. The root is an index of {@link moduleVariables}, -1 for the default export, or the name of any other variable. */
export type ToldChange = readonly [How, root: number | string, ...keys: string[]]

/** The place of the default export is empty. `isOnly` says that no other variable has that name. */
export type Path = readonly [name: string, place: string, isOnly: boolean, ...keys: string[]]
/** The digest is that of the items which the top level had put into a collection. */
export type Change = readonly [How, Path, digest?: number | undefined]

/** Where the top level has put an object, and its contents as a text. An object with a part that is carried has none. */
export type Place = readonly [Path, contents: string | null]

/** A node reads this list by its name. */
export const moduleVariables: ModuleVariable[] = []
export const variablesByName: Map<string, ModuleVariable[]> = new Map()

const keysOf = ([, , , ...keys]: Path): string[] => keys

export const labelOf = (path: Path): string => [path[0], ...keysOf(path)].join('.')

export function pathOf(root: ToldChange[1], keys: readonly string[] = []): Path {
  if (typeof root === 'string') return [root, '', false, ...keys]
  const { name = nameOfMain(), place = '' } = moduleVariables[root] ?? {}
  return [name, place, variablesByName.get(name)?.length === 1, ...keys]
}

/** This program's root for a path of the former. */
export function rootOf(path: Path): number | undefined {
  if (path[1] === '') return -1
  const index = moduleVariables.indexOf(Object(variableFor(path)))
  return index < 0 ? undefined : index
}

/** As {@link nameOf}, but the same in the next program if that has renamed the class. */
export const lastingNameOf = (path: Path): string => (path[1] === '' ? ['default', ...keysOf(path).slice(0, 1)].join('.') : nameOf(path))

/** Whether `static startsOver` names it, or what it is a part of. */
export function startsOver(path: Path, listed: readonly string[]): boolean {
  return listed.some((name) => `${labelOf(path)}.`.startsWith(`${name}.`))
}

/** Reads and writes what a path leads to. It is undefined if this program has no such holder. */
export function slotAt(
  path: Path,
): { readonly exists: boolean; readonly holder?: object; get(): unknown; set(value: unknown): boolean; delete(): boolean } | undefined {
  const keys = keysOf(path)
  const variable = variableFor(path)
  if (variable === undefined) return undefined
  const last = keys.pop()
  if (last === undefined)
    return { exists: true, get: () => variable.get(), set: (value) => (variable.set(value), true), delete: () => false }
  let holder = variable.get()
  for (const key of keys) holder = isHolder(holder) ? holder[keyIn(holder, key)] : undefined
  if (!isHolder(holder)) return undefined
  const object = holder
  const key = keyIn(object, last)
  const isOwn = typeof key === 'symbol' || Object.hasOwn(object, key)
  return {
    exists: typeof key === 'symbol' || key in object,
    holder: object,
    get: () => object[key],
    set: (value) =>
      isOwn
        ? Reflect.set(object, key, value)
        : Reflect.defineProperty(object, key, { value, writable: true, enumerable: true, configurable: true }),
    delete: () => Reflect.deleteProperty(object, key),
  }
}

/** The objects on the way to a change, each with its own path. A collection that is filled is among them. */
export function holdersOf([how, path]: Change): (readonly [unknown, Path])[] {
  const [name, place, isOnly, ...keys] = path
  return Array.from({ length: keys.length + Number(how === 'fill') }, (_, length) => {
    const first: Path = [name, place, isOnly, ...keys.slice(0, length)]
    return [slotAt(first)?.get(), first]
  })
}

export const isHolder = (value: unknown): value is Fields => (typeof value === 'object' && value !== null) || typeof value === 'function'

const keyIn = (holder: Fields, key: string): string | symbol =>
  (key.startsWith('#') ? host(PRIVATE_KEYS, holder).find(({ description }) => description === key) : undefined) ?? key

/** The name of a variable, or of a static field with its class. */
export function nameOf(path: Path): string {
  const [name, place, isOnly, key] = path
  const isClass = place === '' ? /^([A-Z]|default$)/.test(name) : typeof slotAt([name, place, isOnly])?.get() === 'function'
  return (isClass || place === 'global' || name === 'globalThis') && key !== undefined ? `${name}.${key}` : name
}

/** The bundler makes the name of a class without one from that of its file. */
const nameOfMain = (): string =>
  String(Reflect.getOwnPropertyDescriptor(classes.get('default') ?? {}, 'name')?.value).replace(/^_|^.*_(?=default$)/, '')

/** A variable may have moved to another file, if it was and is the only one of its name. */
function variableFor([name, place, isOnly]: Path): Pick<ModuleVariable, 'get' | 'set'> | undefined {
  if (place === '') return { get: () => classes.get('default'), set() {} }
  const all = variablesByName.get(name) ?? []
  return all.find((one) => one.place === place) ?? (isOnly && all.length === 1 ? all[0] : undefined)
}
