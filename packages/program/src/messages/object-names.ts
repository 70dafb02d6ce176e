// The request that lists the named objects of one shard. guest/object-requests.ts is the other side.
import { CLASS_REQUEST } from '@dwcp/interface'

/** Which names are asked for. @public */
export interface NamesRead {
  readonly prefix: string
  /** Only names that sort after this one. */
  readonly after: string
  readonly limit: number
  /** Asks a class that sleeps only for the objects that an upgrade could not carry. Other classes ignore it. */
  readonly notUpgraded?: boolean | undefined
}

/**
 * The request for the first names of objects. Its result is `{ names, count }`, where `count` includes those that were left out. A class
 * that sleeps adds `notUpgraded`, with a name and a reason for each of them that an upgrade could not carry.
 *
 * @public
 */
export function encodeNamesRead({ prefix, after, limit, notUpgraded }: NamesRead): Uint8Array {
  return Buffer.from(CLASS_REQUEST.names + JSON.stringify([prefix, after, limit, ...(notUpgraded ? [true] : [])]))
}
