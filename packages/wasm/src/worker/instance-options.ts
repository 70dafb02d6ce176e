import type { Hash } from '@dwcp/native-rdma/hash'
import type { PagingOptions } from '../shard/paged-memory.js'
import type { Answer, MailboxLimits } from './client-requests.js'
import type { CurrentWork } from './current-work.js'

/** What a program gives to its host while it runs. */
interface ProgramEvents {
  onAnswer(answer: Answer): void
  onLog(text: string): void
  onHeld?(client: string): void
  /** Is called when the program turns to another request, or to other work that it has noted. */
  onWork?(): void
}

/** What one instance of a module is made with. */
export interface ProgramOptions {
  readonly hash: Hash
  readonly limits: MailboxLimits
  readonly events: ProgramEvents
  /** A safe integer of at least 0. */
  readonly seed: number
  /** The key of `random_get`. @defaultValue a new one */
  readonly key?: Uint8Array | undefined
  /**
   * Whether the state comes from elsewhere. The instance then has no data of its own and does not run its start function: its memory is
   * filled from outside, and `Program.restore` supplies the rest.
   */
  readonly restoring: boolean
  /** Is told what the program works on. */
  readonly currentWork?: CurrentWork | undefined
  readonly paging?: PagingOptions | undefined
}
