// Keeps `turn.owner` right where one object awaits a promise that is settled in the turn of another, such as a module's cached request.
// The engine has no hook for that. But `await` and `then` read a promise's `constructor` just before they add their reaction, so a getter
// can add one that runs right before theirs. That costs a job for each wait, so it begins only when objects can be deleted.
import { turn } from './calls.js'

let isFollowing = false
/** `then` reads the constructor too. */
let isInGetter = false

export function followPromises(): void {
  if (isFollowing) return
  isFollowing = true
  Reflect.defineProperty(Promise.prototype, 'constructor', {
    configurable: true,
    get(this: unknown) {
      if (!isInGetter && turn.owner !== undefined && this instanceof Promise) resumeOwnerAfter(this)
      return Promise
    },
    set(this: object, value: unknown) {
      Object.defineProperty(this, 'constructor', { value, writable: true, configurable: true })
    },
  })
}

function resumeOwnerAfter(promise: Promise<unknown>): void {
  const { owner } = turn
  const resume = (): void => {
    // What follows an `await` of a plain value is not seen here, and may now run in the name of the wrong object.
    if (turn.owner !== undefined && turn.owner.object !== owner?.object) turn.isMixed = true
    turn.owner = owner
  }
  isInGetter = true
  try {
    void Promise.prototype.then.call(promise, resume, resume)
  } catch {
    // It only inherits from the prototype, and is no promise.
  } finally {
    isInGetter = false
  }
}
