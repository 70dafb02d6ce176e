import { startPeer } from '../../../harness/process.js'
import type { WanLab } from '../../../wanlab/lab.js'
import type { ServiceName } from './services.js'

/** An ordinary mix, at about half of what the slower guest can answer on an emulated processor. */
export const READS_PER_SECOND = 15
export const WRITES_PER_SECOND = 3
/** How often the client asks the cheapest question besides, so that the rates above do not blur its longest wait. */
export const PING_MS = 10
/** The guest's web server on this port runs scripts. */
export const SHELL_PORT = 80
const SCRIPT_TIMEOUT_MS = 1_800_000

/** A client of a guest, in a process of its own on side a. */
export interface Client extends AsyncDisposable {
  /** Runs a script in the guest, and resolves to what it printed. @throws an error unless its exit status is 0. */
  shell(script: string, options?: { readonly inputFile?: string; readonly timeoutMs?: number }): Promise<string>
  /** Opens the connections. The sequence of writes is fixed, so their number says what the guest holds already. */
  connect(name: ServiceName, earlierWrites: number): Promise<void>
  /** Works without a rest until the guest has had so many writes. */
  warm(untilWrites: number): Promise<void>
  /** Begins to work at the rates above. */
  begin(): Promise<void>
  /** Resolves to the longest time that a request has waited for its answer since the last call. */
  takeLongestWaitMs(): Promise<number>
  /** Resolves to the number of answers to reads and writes since `begin`. */
  answers(): Promise<number>
  /** Ends the work, and may read each of its writes back. @throws an error if an answer was wrong, or a connection has ended. */
  finish(readsBack: boolean): Promise<void>
}

export async function startClient(wan: WanLab, host: string): Promise<Client> {
  const peer = startPeer(new URL('client-process.js', import.meta.url), (command) => wan.command('a', command))
  const ask = <Answer>(method: string, argument?: unknown): Promise<Answer> => peer.ask({ method, argument })
  await ask('aim', host)
  return {
    shell: (script, options) => ask('shell', { script, timeoutMs: SCRIPT_TIMEOUT_MS, ...options }),
    connect: (name, earlierWrites) => ask('connect', { name, earlierWrites }),
    warm: (untilWrites) => ask('warm', untilWrites),
    begin: () => ask('begin'),
    takeLongestWaitMs: () => ask('takeLongestWaitMs'),
    answers: () => ask('answers'),
    finish: (readsBack) => ask('finish', readsBack),
    [Symbol.asyncDispose]: async () => peer[Symbol.asyncDispose](),
  }
}
