// Says which class or function of one program is which of the next. The name of an export decides first. Any other is known by its name
// in the source, and by its file or its package. Where that fits several or none, there is no answer.
import type { SourceFile } from '../../src/messages/source-file.js'
import { shared } from '../host.js'
import { type Class, classes } from '../objects.js'

/** How the next program can find a class or a function that it does not export under the same name. */
export interface Origin {
  readonly name: string
  readonly place: string
  readonly file: string
  /** Names it in messages. An export of this name takes its place. */
  readonly label: string
  /** How far its name was the only one: see {@link ONLY_IN}. */
  readonly onlyIn: number
  readonly isExported: boolean
  /** Whether a `WeakMap` has data of its instances, which no upgrade can reach. */
  readonly hasWeakData?: boolean
  /** Whether the class declares #private members. */
  readonly hasPrivate?: boolean
}

interface Known {
  readonly value: Class
  readonly name: string
  readonly source: SourceFile
}

const ONLY_IN = { nothing: 0, file: 1, place: 2, program: 3 } as const
/** A minifier gives such names anew in each version of a package, so they hold only together with the hash of their file. */
const MINIFIED_LENGTH = 2
/** Where a class is from that the top level has not made. */
const CALL = 'made by a call'

/** The classes and the named functions that were there when the top level had run. */
const known: Known[] = []
/** The same, for the engine's own search, which is much faster than a loop. */
let values: readonly unknown[] = []
const weakMaps: WeakSet<object>[] = []
/** Those of them that the user's files and libraries have made. */
export const weakMapsOfProgram: WeakSet<object>[] = []
let privateLines: readonly (readonly [first: number, last: number])[] = []
export const needingArguments: Set<unknown> = new Set()
let sources: readonly SourceFile[] = []
/** How many named members the prototypes of libraries had when the top level had run. */
export const firstMemberCounts: Map<object, number> = new Map()

/** The builder calls this with all functions and weak collections of the heap, before the top level runs. */
export function meetRuntime(all: readonly unknown[]): void {
  for (const one of all) if (one instanceof WeakMap || one instanceof WeakSet) weakMaps.push(Object(one))
}

/** The builder calls this with all functions and weak collections of the heap, after the top level has run. */
export function meet(all: readonly unknown[]): void {
  const { files = [], imports = [], variables = [] } = shared.declared ?? {}
  privateLines = shared.declared?.privateLines ?? []
  delete shared.declared
  sources = files
  const met = new Set<unknown>()
  const add = (value: unknown, name: string, source: SourceFile | undefined): void => {
    if (typeof value !== 'function' || source === undefined || name === '' || met.has(value)) return
    met.add(value)
    known.push({ value: Object(value), name: isMinified(name, source) ? `${name} ${source.hash}` : name, source })
  }
  const addInner = (value: unknown, exportedAs?: string): void => {
    const source = sourceOf(value)
    if (source === undefined) return
    const name = ownNameOf(Object(value), source)
    add(value, exportedAs !== undefined && isMinified(name, source) ? exportedAs : name, source)
  }
  for (const imported of imports) for (const [key, value] of exportsOf(imported)) addInner(value, key)
  for (const [value, name, line] of variables) if (typeof value === 'function') add(value, name, sourceAt(line))
  const ofRuntime = new Set<unknown>(weakMaps)
  for (const one of all) if ((one instanceof WeakMap || one instanceof WeakSet) && !ofRuntime.has(one)) weakMapsOfProgram.push(Object(one))
  weakMaps.push(...weakMapsOfProgram)
  const inner = all.filter((one): one is Class => sourceOf(one) !== undefined && Object.hasOwn(Object(one), 'prototype'))
  // The methods of older libraries are such functions too, and would be namesakes of others.
  const methods = new Set<unknown>()
  for (const { prototype } of inner)
    for (const key of Reflect.ownKeys(Object(prototype)))
      if (key !== 'constructor') methods.add(Reflect.getOwnPropertyDescriptor(prototype, key)?.value)
  for (const one of inner) if (!methods.has(one) || isClass(one)) addInner(one)
  for (const one of inner)
    if (packageOf(one)) firstMemberCounts.set(one.prototype, Object.getOwnPropertyNames(Object(one.prototype)).length)
  values = [...met]
  for (const file of files) Object.assign(file, { renamed: undefined })
}

/** Gives the indexes of the classes that cannot be made without arguments. The builder calls this in a copy of the heap. */
export function tryClasses(): string {
  const fails = ({ value: Class }: Known): boolean => {
    const mayHaveToBeMade = Reflect.getOwnPropertyDescriptor(Class, 'prototype')?.writable === false || 'transient' in Class
    try {
      if (mayHaveToBeMade && Class !== classes.get('default')) Reflect.construct(Class, [])
      return false
    } catch {
      return true
    }
  }
  return known.flatMap((one, index) => (fails(one) ? index : [])).join()
}

export function noteTried(indexes: string): void {
  for (const index of indexes.match(/\d+/g) ?? []) needingArguments.add(values[Number(index)])
}

/** The file that has the code of a function, unless that is a part of the runtime. */
export function sourceOf(value: unknown): SourceFile | undefined {
  if (typeof value !== 'function' || scriptOf(value) !== 'program.js') return undefined
  return sourceAt(Reflect.get(Function.prototype, 'lineNumber', value))
}

/** The package that has the code of a function, unless that is the user's own or a part of the runtime. */
export function packageOf(value: unknown): string | undefined {
  const source = sourceOf(value)
  return source?.file ? source.place : undefined
}

export const hasFileWith = (hash: string): boolean => sources.some((source) => source.hash === hash)

export const hasLibraries = (): boolean => sources.some(({ file }) => file !== '')

/** Whether a class or one of its parents gives its instances #private members. */
export function declaresPrivate(Class: unknown): boolean {
  if (sourceOf(Class) === undefined) return false
  const line: number = Reflect.get(Function.prototype, 'lineNumber', Class)
  return privateLines.some(([first, last]) => first <= line && line <= last) || declaresPrivate(Reflect.getPrototypeOf(Object(Class)))
}

export const isExport = (Class: Class): boolean => exportedNameOf((one) => one.prototype === Class.prototype) !== undefined

export const isWeakKeyOfProgram = (value: object): boolean => weakMapsOfProgram.some((map) => map.has(value))

export const isKnown = (value: unknown): boolean => values.includes(value)

export function functionOfPackage(place: string, name: string): unknown {
  const all = known.filter((one) => one.name === name && one.source.place === place)
  return all.length === 1 ? all[0]?.value : undefined
}

/** The name under which a class is written, and its origin. That name is the label unless it is exported, so older programs refuse it. */
export type Reference = readonly [name: string, origin: Origin]

export function referenceToFunction(value: unknown): Reference | undefined {
  const one = known[values.indexOf(value)]
  return (
    one &&
    referenceTo(
      one,
      exportedNameOf((Class) => Class === value),
    )
  )
}

/** Is undefined if the prototype belongs to no class of the user's code. Several functions may share one, as those of decimal.js do. */
export function referenceToClass(instance: object, prototype: object): Reference | undefined {
  const exported = exportedNameOf((Class) => Class.prototype === prototype)
  const Own: unknown = Reflect.getOwnPropertyDescriptor(prototype, 'constructor')?.value
  const all = known.filter(({ value }) => value.prototype === prototype)
  const one = all.find(({ value, name }) => value === Own && !name.includes(' ')) ?? all[0]
  if (one !== undefined) return referenceTo(one, exported, instance)
  if (exported === undefined && (typeof Own !== 'function' || Own.name === '' || (scriptOf(Own) ?? 'runtime.js') === 'runtime.js'))
    return undefined
  const name = exported ?? bundledNameOf(Object(Own))
  return referenceTo({ value: Object(Own), name, source: Object({ place: CALL, file: '' }) }, exported, instance)
}

/** The class or function of this program for one that the former program has written. @param hasInstances - Whether it is a class. */
export function resolve(
  [written, { name, place, file, label, onlyIn, isExported, hasWeakData }]: Reference,
  hasInstances = false,
): Class | undefined {
  const exported = classes.get(written) ?? classes.get(label)
  if (exported !== undefined) return exported
  // A minifier gives one name to many functions of a file, as to the durations of dayjs. Such a name says that the file is unchanged.
  const isOfSameFile = hasInstances && !hasWeakData && file !== '' && name.includes(' ')
  const namesakes = isOfSameFile ? known.filter((one) => one.name === name && one.source.place === place && isClass(one.value)) : []
  if (namesakes.length === 1) return namesakes[0]?.value
  const inPlace = onlyIn < ONLY_IN.file || hasWeakData ? [] : known.filter((one) => one.name === name && one.source.place === place)
  const inFile = inPlace.filter(({ source }) => source.file === file)
  // The files of a package may have other names in its next version.
  const fitting = inFile.length === 0 && onlyIn >= ONLY_IN.place ? inPlace : inFile
  if (fitting.length > 0) return fitting.length === 1 ? fitting[0]?.value : undefined
  return onlyIn === ONLY_IN.program && !isExported ? classes.get(name) : undefined
}

/**
 * The class for a name that a program of 3.2.0 or before has written. That is the name of an export, or else the name in its bundle, to
 * which the bundler may have added a number. Gives `several` if it could be more than one class.
 */
export function resolveBareName(name: string): Class | 'several' | undefined {
  const chosen = classes.get(`former ${name}`)
  if (chosen !== undefined) return chosen
  const Exported = classes.get(name)
  const stem = (text: string): string => text.replace(/\d+$/, '')
  const fits = (Class: Class): boolean => (Exported ? bundledNameOf(Class) === name : stem(bundledNameOf(Class)) === stem(name))
  const exports = new Set([...classes.values()].map((Class) => Class.prototype))
  const others = known.filter(({ value }) => fits(value) && isClass(value) && !(Exported && exports.has(value.prototype)))
  if (Exported !== undefined) return others.length === 0 ? Exported : 'several'
  if (others.length > 1) return 'several'
  const [only] = others
  // Such a program has not looked whether its instances have data in a WeakMap.
  return only && !sources.some(({ place, hasWeakMaps }) => hasWeakMaps && place === only.source.place) ? only.value : undefined
}

/** The first half of a sentence. */
export function remedyByExport(name: string): string {
  return `say which one it is now, as in \`export { TheClass as ${JSON.stringify(name)} }\`, or `
}

function referenceTo(one: Known, exported: string | undefined, instance?: object): Reference {
  const { name, source } = one
  const { place, file } = source
  const others = known.filter((other) => other !== one && other.name === name)
  const inPlace = others.filter((other) => other.source.place === place)
  const inFile = inPlace.filter((other) => other.source.file === file)
  const hasNamesake = others.length > 0 || (classes.has(name) && exported !== name)
  const onlyIn = inFile.length > 0 ? ONLY_IN.nothing : inPlace.length > 0 ? ONLY_IN.file : hasNamesake ? ONLY_IN.place : ONLY_IN.program
  const rank = inFile.length > 0 ? `, no. ${1 + inFile.filter((other) => known.indexOf(other) < known.indexOf(one)).length}` : ''
  const label = `${name} (${inPlace.length > 0 && file !== '' ? `${place}/${file}` : place}${rank})`
  const hasWeakData = instance !== undefined && weakMaps.some((map) => map.has(instance))
  const traits = { ...(hasWeakData && { hasWeakData }), ...(declaresPrivate(one.value) && { hasPrivate: true }) }
  return [exported ?? label, { name, place, file, label, onlyIn, isExported: exported !== undefined, ...traits }]
}

function exportedNameOf(fits: (Class: Class) => boolean): string | undefined {
  const names = [...classes].filter(([, Class]) => fits(Class)).map(([name]) => name)
  return names.includes('default') ? 'default' : names[0]
}

/** The bundler puts `_` before the name of a class that refers to itself. */
function bundledNameOf(value: object): string {
  const name: unknown = Reflect.getOwnPropertyDescriptor(value, 'name')?.value
  return typeof name === 'string' ? name.replace(/^_/, '') : ''
}

function ownNameOf(value: object, { renamed }: SourceFile): string {
  const name = bundledNameOf(value)
  const key = [name, `_${name}`].find((one) => Object.hasOwn(renamed, one))
  return key === undefined ? name : String(renamed[key]).replace(/^_/, '')
}

/** Is undefined for a function of the engine. */
const scriptOf = (value: Function): unknown => Reflect.get(Function.prototype, 'fileName', value)

const isMinified = (name: string, { file }: SourceFile): boolean => file !== '' && name.length <= MINIFIED_LENGTH

function isClass(value: Class): boolean {
  const { value: prototype, writable } = Reflect.getOwnPropertyDescriptor(value, 'prototype') ?? {}
  if (typeof prototype !== 'object' || prototype === null) return false
  return !writable || Reflect.ownKeys(prototype).length > 1 || Reflect.getPrototypeOf(prototype) !== Object.prototype
}

/** What a module of CommonJS exports, without calling its getters. */
function exportsOf(imported: unknown): (readonly [string, unknown])[] {
  const all: unknown = Reflect.getOwnPropertyDescriptor(Object(imported), 'default')?.value
  const members = Object.entries(Object.getOwnPropertyDescriptors(Object(all))).map(([key, { value }]) => [key, value] as const)
  return [['default', all], ...members]
}

function sourceAt(line: number): SourceFile | undefined {
  let low = 0
  for (let high = sources.length; low < high;) {
    const middle = (low + high) >> 1
    if ((sources[middle]?.line ?? 0) <= line) low = middle + 1
    else high = middle
  }
  return sources[low - 1]
}
