// Says which members of an object its classes have declared `private` or `protected`. src/builder/hidden-members.ts lists them.
import { type Shared, shared } from './host.js'

let declaring: NonNullable<Shared['declared']>['hidden'] = []
let names: readonly unknown[] = []

/** Call this while the top level runs. */
export function takeHiddenMembers(): void {
  declaring = shared.declared?.hidden ?? []
  names = declaring.flatMap(([, , ofClass]) => ofClass)
}

/** As in TypeScript, the nearest class that declares the member decides. */
export function isHidden(object: object, name: string): boolean {
  if (!names.includes(name)) return false
  for (let holder = Reflect.getPrototypeOf(object); holder !== null; holder = Reflect.getPrototypeOf(holder)) {
    if (hiddenBy(Reflect.getOwnPropertyDescriptor(holder, 'constructor')?.value).includes(name)) return true
    // A mixin may have copied the method from another class.
    const own = Reflect.getOwnPropertyDescriptor(holder, name)
    if (own !== undefined) return hiddenBy(own.value).includes(name)
  }
  return false
}

/** The hidden members of the class that has this constructor or method. */
function hiddenBy(code: unknown): readonly unknown[] {
  if (typeof code !== 'function' || Reflect.get(Function.prototype, 'fileName', code) !== 'program.js') return []
  const line: number = Reflect.get(Function.prototype, 'lineNumber', code)
  return declaring.find(([first, last]) => first <= line && line <= last)?.[2] ?? []
}
