import type { AnsweringProcess } from './process.mjs'

/** A computer of the lab, which has a network namespace of its own. */
export interface LabHost {
  /** The address of its interface `eth0` now. It is a private one on a hidden host. */
  readonly address: string
  /** The file of its network namespace, for `setns`. */
  readonly namespace: string
  /** Returns the command line that runs `command` on this host, for callers that start it themselves. */
  command(command: readonly string[]): readonly [string, ...string[]]
  /** Runs a shell script on this host, and resolves to its output. @throws an error with what it printed, unless it exits with 0. */
  run(script: string): Promise<string>
  /** Starts Node with these arguments on this host, as `startProcess` does. The process is killed when the lab closes. */
  startNode(
    words: readonly string[],
    options?: { readonly env?: Readonly<Record<string, string>> | undefined; readonly stdout?: 'inherit' | 'ignore' },
  ): AnsweringProcess
  /** Drops all that it sends and receives, until `mend`. Its interface stays up, so that it is not told. */
  cut(): Promise<void>
  mend(): Promise<void>
}

/** A host behind a router. It can dial public hosts and its neighbours, and only its neighbours can dial it. */
export interface HiddenHost extends LabHost {
  /** Takes it to the network of a router, which may be the same one, and gives it that address there. Its connections are not told. */
  moveTo(router: LabRouter, address: string): Promise<void>
}

/** A home router with the network 192.168.1.0/24 behind it. It lets in only the answers to what went out. */
export interface LabRouter extends LabHost {
  /** Adds a host behind it. Hosts behind different routers may have the same address. @param address - By default 192.168.1.10, then .11. */
  addHiddenHost(address?: string): Promise<HiddenHost>
  /** From now on it forgets a flow that was idle for so long, and silently drops the rest of it. */
  forgetIdleFlows(afterSeconds: number): Promise<void>
  /** Forgets all flows at once, as in a restart. */
  forgetFlows(): Promise<void>
  /** Gives it another public address, which ends all flows. The hosts behind it are not told. */
  renumber(): Promise<void>
}

/** A small internet, 198.51.100.0/24, in which private addresses get no answer. Disposing it kills the processes of `startNode`. */
export interface NatLab extends AsyncDisposable {
  addPublicHost(): Promise<LabHost>
  addRouter(): Promise<LabRouter>
}

/** Returns why no lab can be opened here, or undefined if one can. A test that needs the lab is skipped then. */
export function natLabObstacle(): string | undefined

/**
 * Opens an empty lab. Its namespaces have no names and end with this process, even if that is killed, so the host stays unchanged.
 *
 * @throws an error with the text of {@link natLabObstacle}.
 */
export function openNatLab(): Promise<NatLab>
