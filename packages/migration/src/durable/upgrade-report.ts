import type { Logger, UpgradeReport } from '@dwcp/interface'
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

/** Logs an upgrade, as a warning if it has dropped or ended something. */
export function logUpgrade(logger: Logger, workload: string, report: UpgradeReport | undefined): void {
  const losses = report && [report.dropped, report.endedTimers, report.endedCalls, report.unawaitedEffects, report.warnings]
  const filled = Object.entries(report ?? {}).filter(([, value]) => !Array.isArray(value) || value.length > 0)
  logger[losses?.some(({ length }) => length > 0) ? 'warn' : 'info'](
    { workload, ...Object.fromEntries(filled) },
    'the program was upgraded',
  )
}
