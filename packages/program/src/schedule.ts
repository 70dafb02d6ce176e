// What a class imports to outlast upgrades. The builder resolves these names to the runtime, in guest/schedules.ts and guest/set-up.ts.
import { outside } from './remote.js'

/** When {@link schedule} runs a method, and with what. One of `at`, `afterMs` and `everyMs` is needed. @public */
export interface ScheduleOptions {
  /** The time of the first run, as a date or in ms since 1970. A time that has passed comes at once. */
  readonly at?: Date | number | undefined
  /** How long after now the first run is. @defaultValue `everyMs` */
  readonly afterMs?: number | undefined
  /** The time from each run to the next, at least 1. Runs that were missed are not made up for. @defaultValue it runs once */
  readonly everyMs?: number | undefined
  /** The arguments of the method. They are copied now, as those of a call are. @defaultValue none */
  readonly args?: readonly unknown[] | undefined
  /** A schedule replaces the object's former one with this id. @defaultValue a random one */
  readonly id?: string | undefined
}

/** One schedule of an object. @public */
export interface ScheduledCall {
  readonly id: string
  readonly method: string
  readonly args: unknown[]
  /** When it runs next. */
  readonly at: Date
  readonly everyMs?: number
}

/**
 * Inside a program, runs a method of an object later, once or in an interval, and returns the id of that schedule. Unlike a timer, a
 * schedule outlasts upgrades. An error of the method is logged, and the run is not repeated.
 *
 * @public
 * @throws TypeError if there is no such method or an argument is not data, and RangeError for a time that is no finite number.
 * @example
 * ```ts
 * import { schedule } from '@dwcp/program'
 * export default class Cart {
 *   items: string[] = []
 *   add(item: string) {
 *     this.items.push(item)
 *     schedule(this, '_empty', { afterMs: 3_600_000, id: 'expiry' })
 *   }
 *   _empty() {
 *     this.items = []
 *   }
 * }
 * ```
 */
export function schedule<Method extends string>(
  _target: Record<NoInfer<Method>, (...args: never[]) => unknown>,
  _method: Method,
  _options: ScheduleOptions,
): string {
  throw outside('schedule')
}

/** Inside a program, lists the schedules of an object, the next one first. @public */
export function schedules(_target: object): ScheduledCall[] {
  throw outside('schedules')
}

/** Inside a program, cancels a schedule of an object. It returns whether there was one with this id. @public */
export function unschedule(_target: object, _id: string): boolean {
  throw outside('unschedule')
}

/**
 * Inside a program, says whether an upgrade is running this code. A constructor asks it before it loads what the upgrade is about to
 * carry. An upgrade trusts a constructor that asks.
 *
 * @public
 */
export function isUpgrading(): boolean {
  throw outside('isUpgrading')
}
