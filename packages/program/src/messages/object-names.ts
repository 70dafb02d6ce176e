// The request that lists the named objects of one shard. guest/object-requests.ts is the other side.

/** Which names are asked for. @public */
export interface NamesRead {
  readonly prefix: string
  /** Only names that sort after this one. */
  readonly after: string
  readonly limit: number
}

/**
 * The request for the first names of objects. Its result is `{ names, count }`, where `count` includes those that were left out.
 *
 * @public
 */
export function encodeNamesRead({ prefix, after, limit }: NamesRead): Uint8Array {
  return Buffer.from(`N${JSON.stringify([prefix, after, limit])}`)
}
