import type { WorkloadId } from '@dwcp/interface'
import { decodeFieldWarning, type LoggedLine } from '@dwcp/program/internal/wire'

/** A class could forge such lines, so their number and their length are bounded here too. */
const MAX_FIELDS = 16
const MAX_TEXT_LENGTH = 600

/** Keeps what classes have logged of the fields that would fail their next upgrade. */
export class FieldWarnings {
  readonly #programOf: (workload: WorkloadId) => string | undefined
  readonly #all = new Map<WorkloadId, { program: string | undefined; readonly lines: Map<string, LoggedLine> }>()

  /** @param programOf - Names the program that a workload runs here. Its warnings end with that. */
  constructor(programOf: (workload: WorkloadId) => string | undefined) {
    this.#programOf = programOf
  }

  /** @returns `repeated` for a warning that need not be shown, since this or another object has given it for the same field. */
  take(workload: WorkloadId, line: LoggedLine): 'other' | 'repeated' | 'new' | 'over' {
    const warning = decodeFieldWarning(line)
    if (warning === undefined) return 'other'
    const { field, isOver } = warning
    this.review(workload)
    const entry = this.#all.get(workload) ?? { program: this.#programOf(workload), lines: new Map<string, LoggedLine>() }
    const { lines } = entry
    this.#all.set(workload, entry)
    if (isOver) return lines.get(field)?.object === line.object && lines.delete(field) ? 'over' : 'repeated'
    if (lines.has(field) || lines.size >= MAX_FIELDS) return 'repeated'
    lines.set(field, { ...line, text: line.text.slice(0, MAX_TEXT_LENGTH) })
    return 'new'
  }

  /** Is undefined if there are none. */
  of(workload: WorkloadId): readonly string[] | undefined {
    this.review(workload)
    const lines = [...(this.#all.get(workload)?.lines.values() ?? [])]
    return lines.length === 0 ? undefined : lines.map(withObject)
  }

  /** Forgets the warnings of a workload that has left, or has got another program. */
  review(workload: WorkloadId): void {
    const entry = this.#all.get(workload)
    if (entry === undefined) return
    // A constructor's line may come before its workload is listed.
    entry.program ??= this.#programOf(workload)
    if (entry.program !== this.#programOf(workload)) this.#all.delete(workload)
  }
}

export function withObject({ object, text }: LoggedLine): string {
  return object === '' ? text : `in the object ${JSON.stringify(object)}, ${text}`
}
