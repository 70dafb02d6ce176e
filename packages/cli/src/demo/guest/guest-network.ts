import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readdirSync } from 'node:fs'
import { mkdtemp } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { readKernelFile } from '@dwcp/base'
import { cliError } from '../../errors.js'
import { openGuestSwitch } from './guest-switch.js'

/**
 * The network of one guest on this host. Clients keep their TCP connections while the guest moves from one QEMU to another. Closing it
 * ends every QEMU that is plugged into it, and so does the end of this process.
 *
 * @beta
 */
export interface GuestNetwork extends AsyncDisposable {
  /** A temporary folder, which is removed with the network. */
  readonly directory: string
  /** QEMU's arguments for a network card in this network. */
  readonly args: readonly string[]
  /** QEMU's arguments for a guest that has no card in this network, and is to end with it all the same. */
  readonly unpluggedArgs: readonly string[]
  /** The ports on 127.0.0.1 that lead to the guest's servers. */
  readonly redisPort: number
  readonly httpPort: number
  /** Returns the process IDs of the QEMUs that are plugged in, whether their guest runs or not. */
  processes(): readonly number[]
}

const QEMU = 'qemu-system-x86_64'
const REDIS_PORT = 6379
const HTTP_PORT = 80
const END_POLL_MS = 20
/**
 * Waits until its input is closed, ends the QEMUs whose command lines name our sockets, and removes the folder. Machines outlive their
 * nodes, so nothing else would end them if this process were killed. It then looks twice, since a node may just have been starting one.
 */
const REAPER = `end() { kill -9 $(printf %s "$SOCKETS" | grep -lFf - /proc/[0-9]*/cmdline | cut -d/ -f3); }
read -r _ || { end; sleep 3; }
end
rm -rf "$DIRECTORY"`

/** Opens the network. A QEMU without a machine holds QEMU's user network, which needs no root. */
export async function openGuestNetwork(): Promise<GuestNetwork> {
  const directory = await mkdtemp(join(tmpdir(), 'dwcp-guest-'))
  const stream = (name: string): string =>
    `stream,id=${name},server=off,addr.type=unix,addr.path=${join(directory, name).replaceAll(',', ',,')}`
  const guestSwitch = await openGuestSwitch(join(directory, 'uplink'), join(directory, 'guest'))
  const unplugged = `guest=${basename(directory)}`
  const env = { ...process.env, DIRECTORY: directory, SOCKETS: [stream('uplink'), stream('guest'), unplugged].join('\n') }
  const reaper = spawn('sh', ['-c', REAPER], { env, stdio: ['pipe', 'ignore', 'ignore'], detached: true })
  const reaped = once(reaper, 'exit')
  const processes = (): readonly number[] => processesWith([stream('guest'), unplugged])
  const close = async (): Promise<void> => {
    if (reaper.stdin.writable) reaper.stdin.end('\n')
    await reaped
    // A killed QEMU holds its files until the kernel has freed its memory.
    while (processes().length > 0) await delay(END_POLL_MS)
    guestSwitch[Symbol.dispose]()
  }
  try {
    const args = ['-netdev', stream('guest'), '-device', 'virtio-net-pci,netdev=guest,romfile=']
    return {
      directory,
      args,
      unpluggedArgs: ['-name', unplugged],
      ...(await startUserNetwork(stream('uplink'))),
      processes,
      [Symbol.asyncDispose]: close,
    }
  } catch (error) {
    await close()
    throw error
  }
}

function startUserNetwork(uplink: string): Promise<Pick<GuestNetwork, 'redisPort' | 'httpPort'>> {
  const user = `user,id=user,restrict=on,ipv6=off,hostfwd=tcp:127.0.0.1:0-:${REDIS_PORT},hostfwd=tcp:127.0.0.1:0-:${HTTP_PORT}`
  const netdevs = [user, uplink, 'hubport,id=one,hubid=0,netdev=user', 'hubport,id=two,hubid=0,netdev=uplink']
  const words = ['-machine', 'none', '-nodefaults', '-display', 'none', '-monitor', 'stdio', ...netdevs.flatMap((one) => ['-netdev', one])]
  const child = spawn(QEMU, words, { detached: true })
  child.stdin.on('error', () => undefined).write('info usernet\n')
  return new Promise((resolve, reject) => {
    let answer = ''
    let complaint = ''
    const portOf = (guestPort: number): number =>
      Number(new RegExp(`127\\.0\\.0\\.1 +(\\d+) +10\\.0\\.2\\.15 +${guestPort} `).exec(answer)?.[1])
    child.stdout.on('data', (bytes: Buffer) => {
      answer += bytes.toString()
      const redisPort = portOf(REDIS_PORT)
      const httpPort = portOf(HTTP_PORT)
      if (redisPort > 0 && httpPort > 0) resolve({ redisPort, httpPort })
    })
    child.stderr.on('data', (bytes: Buffer) => (complaint += bytes.toString()))
    child.on('error', reject)
    child.on('close', () => reject(cliError('ERR_CLI_CHILD', `the QEMU that holds the guest's network has ended: ${complaint.trim()}`)))
  })
}

function processesWith(words: readonly string[]): readonly number[] {
  const hasWord = (pid: number): boolean =>
    readKernelFile('/proc', `${pid}/cmdline`)
      .split('\0')
      .some((word) => words.includes(word))
  return readdirSync('/proc').map(Number).filter(Number.isInteger).filter(hasWord)
}
