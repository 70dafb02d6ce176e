import { checkBytes, checkIterable, checkObject, checkPositive } from '@dwcp/base'
import type { Digest } from '@dwcp/interface'
import { loadHash } from '@dwcp/native-rdma/hash'
import { invalidState } from '../errors.js'
import { checkModule } from '../module/module-check.js'
import type { Answer } from '../worker/client-requests.js'
import { Program } from '../worker/program.js'
import type { SliceInput } from '../worker/slice-input.js'
import { stateDigest } from '../worker/state-digest.js'
import { DEFAULT_MAILBOX_LIMITS, DEFAULT_MAX_MEMORY_BYTES } from '../worker/worker-limits.js'

/** Limits of a replay. They must be those of the recording. */
export interface ReplayOptions {
  /** The value of the recording: a program can see how far its memory may grow. @defaultValue 2 GiB */
  readonly maxMemoryBytes?: number
  /** The value of the recording. @defaultValue 1 MiB */
  readonly maxReplyBytes?: number
  /** The value of the recording. @defaultValue 1024 */
  readonly maxClients?: number
  /** The value of the recording. @defaultValue 64 MiB */
  readonly maxMailboxBytes?: number
}

/** The result of a replay. */
export interface ReplayReport {
  /** What `WasmWorkload.digest()` says after the last slice. */
  readonly digest: Digest
  readonly slices: number
  /** The answers, in the order in which the program gave them. */
  readonly answers: readonly Answer[]
}

/**
 * Runs a new instance of `module` with recorded inputs, without clock or network.
 *
 * @param inputs - The inputs that `record` was given, in order from slice 0. If several nodes ran the workload, theirs follow one
 * another.
 * @throws `ERR_MIGRATION_STATE_INVALID` if a slice is missing, `ERR_WORKLOAD_TRAPPED`, `ERR_MIGRATION_UNSUPPORTED`.
 */
export async function replay(
  module: Uint8Array,
  inputs: Iterable<SliceInput> | AsyncIterable<SliceInput>,
  options: ReplayOptions = {},
): Promise<ReplayReport> {
  checkBytes('module', module)
  checkIterable('inputs', inputs)
  checkObject('options', options)
  for (const name of ['maxMemoryBytes', 'maxReplyBytes', 'maxClients', 'maxMailboxBytes'] as const)
    checkPositive(name, options[name] ?? 1, { max: Number.POSITIVE_INFINITY })
  const hash = await loadHash()
  const checked = checkModule(module, options.maxMemoryBytes ?? DEFAULT_MAX_MEMORY_BYTES)
  const { maxClients, maxMailboxBytes, maxReplyBytes } = { ...DEFAULT_MAILBOX_LIMITS, ...options }
  const limits = { maxClients, maxMailboxBytes, maxReplyBytes, maxRequestBytes: Number.MAX_SAFE_INTEGER }
  const answers: Answer[] = []
  const events = { onAnswer: (answer: Answer) => answers.push(answer), onLog: () => undefined }
  let program: Program | undefined
  for await (const input of inputs) {
    program ??= new Program(checked, { hash, limits, events, seed: input.seed ?? 0, key: input.key, restoring: false })
    if (input.slice !== program.slices) throw invalidState(`the recording goes from slice ${program.slices - 1} to ${input.slice}`)
    program.leadMs = input.leadMs ?? 0
    program.slice(input.nowMs, input.budget, input.requests, input.cryptoResults)
  }
  if (program === undefined) throw invalidState('the recording is empty')
  return { digest: stateDigest(program, hash), slices: program.slices, answers }
}
