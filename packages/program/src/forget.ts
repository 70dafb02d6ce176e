// The builder resolves this name to the runtime, in guest/objects.ts.
import { outside } from './remote.js'

/**
 * Inside a program, deletes the object whose code runs, or the named object that is given. Its timers, schedules, feeds and sessions end,
 * and its other waiting calls fail with `ERR_PROGRAM_INTERRUPTED`. The present call goes on, and effects that have begun are carried out.
 * The next call of its name makes a new object.
 *
 * @public
 * @throws Error in a constructor, and where the code of several objects goes on after one promise. Write `forget(this)` there.
 * @example
 * ```ts
 * import { forget, schedule } from '@dwcp/program'
 * export default class Cart {
 *   items: string[] = []
 *   add(item: string) {
 *     this.items.push(item)
 *     schedule(this, '_expire', { afterMs: 86_400_000, id: 'expiry' })
 *   }
 *   _expire() {
 *     forget()
 *   }
 * }
 * ```
 */
export function forget(_object?: object): void {
  throw outside('forget')
}
