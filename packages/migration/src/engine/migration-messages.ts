import { Count, DigestSchema, Name, parserOf, Reason } from '@dwcp/base/moves'
import type { Digest, Grant, NodeId, Parser, WorkloadId, WorkloadManifest } from '@dwcp/interface/internal'
import * as v from 'valibot'

/** What a source asks a target in the course of one migration. */
export type MigrationQuestion =
  /** With `standby`, the source has yet to get the command to move. The target takes its last round only after `adopt`. */
  | { readonly question: 'prepare' | 'standby'; readonly migration: string; readonly epoch: number; readonly manifest: WorkloadManifest }
  /** The source of a standby has got the command to move. The target decides again whether it accepts the workload. */
  | { readonly question: 'adopt'; readonly migration: string }
  /** Gets the answer to `prepare` ahead of time, when a refusal has become unlikely. */
  | { readonly question: 'preview'; readonly migration: string }
  /** The same as `prepare`, for a prefetch. The target keeps what it gets as the baseline `name`. */
  | { readonly question: 'prefetch'; readonly migration: string; readonly name: Digest; readonly manifest: WorkloadManifest }
  /** The answer is the number of frames that the target has taken so far. */
  | { readonly question: 'taken'; readonly migration: string }
  /** The target answers when so many frames of the state are in place: for a durable workload, on its disk. */
  | { readonly question: 'sync'; readonly migration: string; readonly frames: number }
  /** The target answers when it runs the workload, or when it is certain that it will not. */
  | { readonly question: 'outcome'; readonly workload: WorkloadId; readonly epoch: number }
  /** The source confirms that it knows of the takeover: a closing target need not wait for it. The answer is a {@link Whereabouts}. */
  | { readonly question: 'heard'; readonly workload: WorkloadId }
  | { readonly question: 'cancel'; readonly migration: string }

/** Whether the target must have the state on its disk before it takes the workload over. */
export function isDurable({ requires }: WorkloadManifest): boolean {
  return 'durable' in requires
}

/** The answer to `prepare`, `standby`, `preview` and `prefetch`: what the target has of the workload already, and what it can do. */
export interface PrepareAnswer {
  /** The baselines of the workload, newest first. */
  readonly baselines: readonly Digest[]
  /** The state of the memory or the disks that the workload has left there, if the target still has them. */
  readonly keptState: Digest | undefined
  readonly extensions: readonly string[]
}

// On the wire, all of that is one list of digests, since a source of 3.4.0 refuses an answer with any other field. The kept state has a
// prefix, and each extension is written as a kept state that never existed.
const MAX_DIGESTS = 64
const KEPT_PREFIX = 'former-'
const EXTENSION = /^former-with-([a-z]{1,16}):0{8}$/
const parseDigests = parserOf(v.strictObject({ have: v.pipe(v.array(DigestSchema), v.maxLength(MAX_DIGESTS)) }))

export function encodePrepareAnswer({ baselines, extensions, keptState }: PrepareAnswer): { readonly have: readonly string[] } {
  const kept = [...(keptState === undefined ? [] : [keptState]), ...extensions.map((name) => `with-${name}:00000000`)]
  return { have: [...baselines.slice(0, MAX_DIGESTS - kept.length), ...kept.map((state) => KEPT_PREFIX + state)] }
}

export function parsePrepareAnswer(value: unknown): PrepareAnswer | undefined {
  const have = parseDigests(value)?.have
  if (have === undefined) return undefined
  const kept = have.find((entry) => entry.startsWith(KEPT_PREFIX) && !EXTENSION.test(entry))?.slice(KEPT_PREFIX.length)
  return {
    baselines: have.filter((entry) => !entry.startsWith(KEPT_PREFIX)),
    keptState: v.is(DigestSchema, kept) ? kept : undefined,
    extensions: have.flatMap((entry) => EXTENSION.exec(entry)?.[1] ?? []),
  }
}

export type Outcome =
  | { readonly outcome: 'running' }
  /** The workload never ran on the target: the source may take it back. */
  | { readonly outcome: 'not-started'; readonly reason: string }
  /** The target took the workload over, and it has ended there: nobody runs it again. */
  | { readonly outcome: 'lost'; readonly reason: string }

/** The owner of a workload, as far as a node could find out. `ended` is the reason why nobody runs it any more. */
export interface Whereabouts {
  readonly owner: NodeId
  readonly epoch: number
  readonly ended?: string
}

/** Tells from the current grant what became of a workload that `from` gave to `to` under `epoch`. */
export function outcomeOf(
  now: Grant,
  { epoch, from, to }: { readonly epoch: number; readonly from: NodeId; readonly to: NodeId },
): Outcome {
  const { active, ended, owner } = now
  if (now.epoch === epoch && owner === to) {
    if (ended !== undefined) return { outcome: 'lost', reason: ended }
    if (!active) return { outcome: 'not-started', reason: `${to} has not begun to run it` }
  }
  // The workload was given back, and `from` may not know that yet. It cannot have run on `to` and moved back since: `from` accepts it
  // only when this migration is settled.
  if (owner === from && now.epoch === epoch + 1) return { outcome: 'not-started', reason: 'it has been given back' }
  return { outcome: 'running' }
}

const Pages = v.pipe(
  v.number(),
  v.safeInteger(),
  v.minValue(512),
  v.maxValue(2 ** 30),
  v.check((bytes) => Number.isInteger(Math.log2(bytes)), 'a power of two'),
)

const Manifest: v.GenericSchema<WorkloadManifest> = v.strictObject({
  workload: Name,
  kind: Name,
  version: Count,
  regions: v.pipe(
    v.array(
      v.pipe(
        v.strictObject({ pageBytes: Pages, lengthBytes: Count, maxLengthBytes: Count, image: v.exactOptional(v.literal(false)) }),
        v.check(
          (region) => region.lengthBytes <= region.maxLengthBytes && region.lengthBytes % region.pageBytes === 0,
          'whole pages within the bound',
        ),
      ),
    ),
    v.maxLength(256),
  ),
  requires: v.pipe(
    v.record(Name, v.pipe(v.string(), v.maxLength(1024))),
    v.check((requires) => Object.keys(requires).length <= 64, 'at most 64 requirements'),
  ),
})

export const parseMigrationQuestion: Parser<MigrationQuestion> = parserOf(
  v.variant('question', [
    v.strictObject({ question: v.picklist(['prepare', 'standby']), migration: Name, epoch: Count, manifest: Manifest }),
    v.strictObject({ question: v.literal('prefetch'), migration: Name, name: DigestSchema, manifest: Manifest }),
    v.strictObject({ question: v.literal('adopt'), migration: Name }),
    v.strictObject({ question: v.literal('preview'), migration: Name }),
    v.strictObject({ question: v.literal('taken'), migration: Name }),
    v.strictObject({ question: v.literal('sync'), migration: Name, frames: Count }),
    v.strictObject({ question: v.literal('outcome'), workload: Name, epoch: Count }),
    v.strictObject({ question: v.literal('heard'), workload: Name }),
    v.strictObject({ question: v.literal('cancel'), migration: Name }),
  ]),
)
export const parseOutcome: Parser<Outcome> = parserOf(
  v.variant('outcome', [
    v.strictObject({ outcome: v.literal('running') }),
    v.strictObject({ outcome: v.literal('not-started'), reason: Reason }),
    v.strictObject({ outcome: v.literal('lost'), reason: Reason }),
  ]),
)
/** Returns undefined if the node does not say, in which case its answer is an empty map. */
export const parseWhereabouts: Parser<Whereabouts> = parserOf(v.object({ owner: Name, epoch: Count, ended: v.exactOptional(Reason) }))

/** The first frame of the state stream names the migration it belongs to. */
export function streamHeader(migration: string): Uint8Array {
  return new TextEncoder().encode(migration)
}
