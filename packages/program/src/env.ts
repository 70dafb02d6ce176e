/**
 * The settings and secrets of a class. Add your own names to get them typed:
 * `declare module '@dwcp/core/program' { interface Env { readonly SESSION_KEY: string } }`.
 *
 * @public
 */
export interface Env {
  readonly [name: string]: string | undefined
}

/**
 * Inside a program, has the settings and secrets of its workload. Each read gives the present value, so read it where you use it.
 *
 * @public
 * @throws Error if a name is read at the top level of a file, or outside of a program.
 * @example
 * ```ts
 * import { env } from '@dwcp/program'
 * export default class Greeter {
 *   greet(name: string) {
 *     return `${env['GREETING'] ?? 'Hello'}, ${name}`
 *   }
 * }
 * ```
 */
export const env: Env = new Proxy(
  {},
  {
    get(target, name) {
      // Loaders and test runners look at each export for names such as `then` and `__esModule`.
      if (typeof name === 'string' && /^[A-Z]/.test(name))
        throw new Error(`env.${name} can be read only inside a program; test the class with testProgram`)
      return Reflect.get(target, name)
    },
  },
)
