// Finds the properties that `Object.defineProperty` has given other attributes, which no comparison of values shows.
import { ATTRIBUTE, type EngineHeap } from './engine-heap.js'

/** The keys whose attributes differ from those in the build, or from those of an assignment if they are new. */
export function redefinedKeys(before: EngineHeap, now: EngineHeap, object: number, compared: number = ATTRIBUTE.all): string[] {
  const former = before.restrictedProperties(object)
  const present = now.restrictedProperties(object)
  if (former.size + present.size === 0) return []
  const properties = [...now.allProperties(object)]
  const attributesOf = (key: string | number): number => present.get(key) ?? ATTRIBUTE.all
  const named = properties.filter(([key]) => typeof key === 'string' && !key.startsWith('#'))
  // What sealing or freezing has taken from all properties is carried with the lock.
  const isLocked = before.isExtensible(object) && !now.isExtensible(object)
  const isSealed = isLocked && named.every(([key]) => (attributesOf(key) & ATTRIBUTE.configurable) === 0)
  const isFrozen = isSealed && named.every(([key, value]) => value === undefined || (attributesOf(key) & ATTRIBUTE.writable) === 0)
  const mask = compared & ~(isSealed ? ATTRIBUTE.configurable : 0) & ~(isFrozen ? ATTRIBUTE.writable : 0)
  const differing = named.filter(([key]) => (((former.get(key) ?? ATTRIBUTE.all) ^ attributesOf(key)) & mask) !== 0)
  if (differing.length === 0) return []
  // A getter that has put its value in its own place is no state, as with the globals that are made at their first use.
  const built = new Map(before.allProperties(object))
  return differing.flatMap(([key, value]) => (value !== undefined && built.has(key) && built.get(key) === undefined ? [] : String(key)))
}
