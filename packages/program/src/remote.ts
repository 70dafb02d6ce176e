import type { Feed } from './feed.js'

type AnyFunction = (...args: never[]) => unknown
type Later<Member> = Member extends (...args: infer Args) => infer Result ? (...args: Args) => Promise<Awaited<Result>> : never
type Callable<Name> = Name extends `_${string}` | 'fetch' | 'upgraded' | 'then' | symbol ? never : Name

/** The methods of a class as a caller sees them: each returns a promise. @public */
export type Methods<Class> = {
  readonly [Name in keyof Class as Class[Name] extends AnyFunction ? Callable<Name> : never]: Later<Class[Name]>
}

/** The type of the events of each feed of a class, by the name of its field. @public */
export type Feeds<Class> = {
  readonly [Name in keyof Class as Class[Name] extends Feed<never> ? Callable<Name> : never]: Class[Name] extends Feed<infer Event>
    ? Event
    : never
}

/** The functions of the application as a program sees them. Each returns a promise. @public */
export type RemoteFunctions<Functions> = { readonly [Name in keyof Functions]: Later<Functions[Name]> }

/**
 * Inside a program, gives the functions that the application has passed to its node as `effects`. Each is carried out at least once, and
 * its result is taken once.
 *
 * @public
 * @throws Error outside of a program.
 */
export function effects<Functions>(): RemoteFunctions<Functions> {
  throw outside('effects')
}

/**
 * Inside a program, gives the methods of another workload, or of one of its objects. Each call is carried out once.
 *
 * @public
 * @throws Error outside of a program, where `client.program` does the same.
 */
export function program<Class>(_workload: string, _object?: string): Methods<Class> {
  throw outside('program')
}

/** The error of a function that only the runtime has. */
export function outside(name: string): Error {
  return new Error(`${name}() works only inside a program that a node runs; build the class with buildProgram or \`dwcp run\``)
}
