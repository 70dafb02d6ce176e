// A heap from before an upgrade, or from a backup, goes on in place of a later one, which has used numbers that this heap knows nothing of.
import { Feed } from '../src/feed.js'
import { steadyMs } from './clock.js'
import { objects } from './objects.js'
import { skipNumbers } from './outbox.js'
import { endAllSessions } from './sockets/sessions.js'

/** Lets effects and events count on from the steady time in microseconds. No program makes a million of them in a second, so none had such a number. */
export function rewind(): void {
  const firstNumber = steadyMs() * 1000
  skipNumbers(firstNumber)
  endAllSessions()
  Feed.firstPosition = firstNumber
  // Other feeds follow at their next use. These follow now, since the class may give their `next` to a client.
  for (const object of objects.values())
    for (const { value } of Object.values(Object.getOwnPropertyDescriptors(object))) if (value instanceof Feed) Feed.renumber(value)
}
