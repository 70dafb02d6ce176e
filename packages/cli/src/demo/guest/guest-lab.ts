import { mkdir, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { withoutUndefined } from '@dwcp/base'
import { inspectHost } from '@dwcp/core/machines'
import { cliError } from '../../errors.js'
import { type BuildGuestOptions, buildGuest } from './build-guest.js'
import { type GuestNetwork, openGuestNetwork } from './guest-network.js'
import { CHECK_FILES, SYNC_WRITES } from './guest-scripts.js'
import { runInGuest, type ShellOptions } from './guest-shell.js'

/** What a definition of the test guest says. */
export interface GuestOptions {
  /** @defaultValue 128, which is about the least that the guest boots with */
  readonly memoryMiB?: number
  /** The guest mounts the first disk, and formats it if it has no file system. @defaultValue none */
  readonly disks?: readonly { readonly size: string; readonly base?: string }[]
  /** @defaultValue 'tcg' */
  readonly accelerator?: 'kvm' | 'tcg'
  /** With these keys of a definition, the guest has its node's network and not the lab's. Its servers listen on 6379 and 80. */
  readonly ports?: readonly string[]
  readonly allow?: readonly string[]
  /** With this key of a definition, the guest is on that bridge and not in the lab's network. It has the address 10.0.2.15/24 there. */
  readonly bridge?: string
  /** Further arguments of QEMU. */
  readonly args?: readonly string[]
  /** Further words on the kernel's command line. */
  readonly kernelArgs?: readonly string[]
}

/** A machine's definition, as a node reads it from a file. */
export interface GuestDefinition
  extends Required<Pick<GuestOptions, 'disks' | 'accelerator' | 'args'>>,
    Pick<GuestOptions, 'ports' | 'allow' | 'bridge'> {
  readonly memory: `${number}KiB`
}

/**
 * The network of one test guest, with its definition and the means to ask it, whichever QEMU runs it.
 *
 * @beta
 */
export interface GuestLab extends GuestNetwork {
  /** Writes `<directory>/<folder>/guest.json`, beside links to the kernel. That folder is what `dwcp node --machines` takes. */
  define(options?: GuestOptions, folder?: string): Promise<{ readonly folder: string; readonly definition: GuestDefinition }>
  /** The same means to ask a guest that has `ports`, through the port on 127.0.0.1 that leads to its port 80. */
  through(httpPort: number): Pick<GuestLab, 'bootId' | 'shell' | 'writeFiles' | 'checkFiles'> & {
    /** Lets Redis sync each write to the disk before it answers, also after later boots. */
    syncWrites(): Promise<void>
  }
  /** Waits until the guest answers, and resolves to an identifier that changes only when it boots again. */
  bootId(signal?: AbortSignal): Promise<string>
  /** Runs a script in the guest's shell, and resolves to what it printed. @throws `ERR_CLI_CHILD` if its exit status is not 0. */
  shell(script: string, options?: ShellOptions): Promise<string>
  /** Lets the guest write up to five files of this size to its disk each second, and sync each. It reuses 200 names. 0 stops it. */
  writeFiles(kibEach: number): Promise<void>
  /** Lets the guest read those files from its disk, and compare them with the checksums that it keeps in its memory. */
  checkFiles(): Promise<{ readonly good: number; readonly bad: number }>
}

const BOOT_TIMEOUT_MS = 180_000
const BOOT_POLL_MS = 100
const ATTEMPT_TIMEOUT_MS = 1_000
/** Older versions lose changed pages under emulation if the size of the memory is a multiple of 256 KiB. */
const FIRST_EXACT_QEMU = 9

/**
 * Builds the test guest if it is not in the cache, and opens its network. It starts no machine.
 *
 * @throws `ERR_CLI_NO_GUEST` if QEMU is missing or the guest cannot be built.
 * @beta
 */
export async function openGuestLab(options: BuildGuestOptions = {}): Promise<GuestLab> {
  const { problem, version = '' } = await inspectHost()
  if (problem !== undefined) throw cliError('ERR_CLI_NO_GUEST', problem)
  const paddingKiB = Number.parseInt(version, 10) < FIRST_EXACT_QEMU ? 8 : 0
  const files = await buildGuest(options)
  const network = await openGuestNetwork()
  return {
    ...network,
    async define({ memoryMiB = 128, disks = [], accelerator = 'tcg', args = [], kernelArgs = [], ...card } = {}, name = 'machines') {
      const { allow, bridge, ports } = card
      const folder = join(network.directory, name)
      if ((await mkdir(folder, { recursive: true })) !== undefined)
        for (const file of ['vmlinuz', 'initrd']) await symlink(join(files, file), join(folder, file))
      const append = ['console=ttyS0 quiet mitigations=off no_timer_check cryptomgr.notests', ...kernelArgs].join(' ')
      const boot = ['-kernel', 'vmlinuz', '-initrd', 'initrd', '-append', append]
      const definition: GuestDefinition = {
        memory: `${memoryMiB * 1024 + paddingKiB}KiB`,
        accelerator,
        disks,
        ...withoutUndefined({ ports, allow, bridge }),
        args: ['-nodefaults', ...boot, ...((ports ?? bridge) ? network.unpluggedArgs : network.args), ...args],
      }
      await writeFile(join(folder, 'guest.json'), JSON.stringify(definition, undefined, 2))
      return { folder, definition }
    },
    through,
    ...through(network.httpPort),
  }
}

function through(httpPort: number): ReturnType<GuestLab['through']> {
  return {
    bootId: (signal) => awaitBootId(httpPort, signal),
    shell: (script, shellOptions) => runInGuest(httpPort, script, shellOptions),
    writeFiles: async (kibEach) => void (await runInGuest(httpPort, `echo ${kibEach} >/rate`)),
    syncWrites: async () => void (await runInGuest(httpPort, SYNC_WRITES)),
    async checkFiles() {
      const [good = Number.NaN, all = Number.NaN] = (await runInGuest(httpPort, CHECK_FILES)).split(' ').map(Number)
      return { good, bad: all - good }
    },
  }
}

async function awaitBootId(port: number, signal: AbortSignal | undefined): Promise<string> {
  const deadlineMs = performance.now() + BOOT_TIMEOUT_MS
  for (let attempt = 0; performance.now() < deadlineMs; attempt++) {
    signal?.throwIfAborted()
    // The user network waits 6 s before it repeats a lost SYN, so a new connection is quicker. A busy host gets more time by and by.
    const timeoutMs = ATTEMPT_TIMEOUT_MS + attempt * BOOT_POLL_MS
    const bootId = await runInGuest(port, 'cat /proc/sys/kernel/random/boot_id', { timeoutMs }).catch(() => undefined)
    if (bootId !== undefined) return bootId
    await delay(BOOT_POLL_MS)
  }
  throw cliError('ERR_CLI_CHILD', `the guest has not answered within ${BOOT_TIMEOUT_MS / 1000} s`)
}
