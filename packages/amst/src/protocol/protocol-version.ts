import { amstError } from '../errors.js'

/** A range of versions of the frames, which follow the hellos. */
export type WireVersions = readonly [least: number, most: number]

/** The versions that this release speaks. docs/internals/wire/amst.md describes them. */
export const WIRE_VERSIONS: WireVersions = [1, 1]

/** @returns the highest version that both ends speak. @throws `ERR_AMST_VERSION` if they have none in common. */
export function agreeVersion(theirs: WireVersions, ours: WireVersions = WIRE_VERSIONS): number {
  const version = Math.min(theirs[1], ours[1])
  if (version >= Math.max(theirs[0], ours[0])) return version
  throw amstError('ERR_AMST_VERSION', `one end speaks wire ${named(theirs)}, the other ${named(ours)}: update the older one`, {
    details: { theirs, ours },
  })
}

const named = ([least, most]: WireVersions): string => (least === most ? `version ${least}` : `versions ${least} to ${most}`)
