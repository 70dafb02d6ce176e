/** The most links that are remembered. Clients connect with ever new names, and nobody asks for the link that was used least recently. */
const MAX_LINKS = 4096

/**
 * Sets an entry, which becomes the newest one, and removes the oldest if there are too many.
 *
 * @param kept - The keys that are never removed, and for which there is further room.
 */
export function setBounded<Key, Value>(map: Map<Key, Value>, key: Key, value: Value, kept?: ReadonlySet<Key>): void {
  map.delete(key)
  map.set(key, value)
  if (map.size <= MAX_LINKS + (kept?.size ?? 0)) return
  for (const [oldest, itsValue] of map) {
    map.delete(oldest)
    if (!kept?.has(oldest)) return
    // It goes to the end, so that the next call need not pass it again.
    map.set(oldest, itsValue)
  }
}
