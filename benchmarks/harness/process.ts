import { type AnsweringProcess, startProcess } from '@dwcp/sim/process'

export { answerParent } from '@dwcp/sim/process'

/** Another Node process that answers questions. */
export type Peer = AnsweringProcess

/**
 * Starts a compiled file as a process. `around` wraps the command line to run it elsewhere, for example `lab.command('a', …)`. IPC works
 * through `ip netns exec`, because that replaces itself by the command.
 */
export function startPeer(file: URL, around: (command: readonly string[]) => readonly string[] = (command) => command): Peer {
  return startProcess(around([process.execPath, '--expose-gc', file.pathname]))
}
