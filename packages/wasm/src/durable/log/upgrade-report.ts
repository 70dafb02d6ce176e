import type { UpgradeReport } from '@dwcp/interface'
import * as v from 'valibot'

/** What a class replies in `enter`. */
interface Entered {
  readonly report: UpgradeReport
  /** The methods whose work under way it does not allow to be cut off. */
  readonly obstacles: readonly string[]
}

const Names = v.array(v.string())
const Work = v.array(v.object({ method: v.string(), count: v.number() }))
const EnteredSchema = v.pipe(
  v.string(),
  v.parseJson(),
  v.object({
    report: v.object({
      objects: v.number(),
      kept: Names,
      added: Names,
      changed: Names,
      dropped: Names,
      mistyped: v.optional(Names),
      transient: Names,
      keptSchedules: Work,
      endedTimers: Work,
      endedCalls: Work,
      unawaitedEffects: Work,
      warnings: Names,
    }),
    obstacles: Names,
  }),
)

/** Reads the reply of `enter`. Any module can claim to be a class, so a reply of another form counts as none. */
export function readEntered(reply: Uint8Array | undefined): Entered | undefined {
  const read = v.safeParse(EnteredSchema, new TextDecoder().decode(reply))
  return read.success ? read.output : undefined
}
