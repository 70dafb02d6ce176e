/** Leaves out the fields that are undefined. Many options must either have a value or not be there. */
export function withoutUndefined<T extends object>(fields: T): { [Name in keyof T]?: Exclude<T[Name], undefined> }
export function withoutUndefined(fields: object): object {
  const defined: Record<string, unknown> = {}
  // Each status is made with this, and `Object.fromEntries` takes several times as long.
  for (const name of Object.keys(fields)) {
    const value: unknown = Reflect.get(fields, name)
    if (value === undefined) continue
    if (name !== '__proto__') defined[name] = value
    else Object.defineProperty(defined, name, { value, enumerable: true, writable: true, configurable: true })
  }
  return defined
}
