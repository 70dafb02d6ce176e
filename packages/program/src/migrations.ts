/**
 * Changes the stored fields of one object in place. A `#private` field is `fields['#name']`. It uses nothing but those fields: no `env`,
 * clock, randomness, effect, promise, other object, or variable that can change.
 *
 * @public
 */
// oxlint-disable-next-line typescript/no-explicit-any -- The fields are those of a former class, whose type the file no longer has.
export type Migrate = (fields: any) => void

/** A migration that has more than its way up. @public */
export interface Migration {
  readonly up: Migrate
  /** Undoes `up`. Without it, an upgrade to code that lacks this migration is refused. */
  readonly down?: Migrate
  /** The digests of the former forms of `up` that this one corrects. The upgrade that refuses a changed migration names the digest. */
  readonly replaces?: readonly string[]
}

/**
 * The type of `static migrations`. The numbers count from 1, without gaps. Each runs once for each object that is older than it.
 *
 * @public
 * @example
 * ```ts
 * import type { Migrations } from '@dwcp/program'
 * export default class Account {
 *   static migrations: Migrations = {
 *     1(fields) {
 *       fields.cents = Math.round(fields.euros * 100)
 *       delete fields.euros
 *     },
 *   }
 *   cents = 0
 * }
 * ```
 */
export type Migrations = Readonly<Record<number, Migrate | Migration>>
