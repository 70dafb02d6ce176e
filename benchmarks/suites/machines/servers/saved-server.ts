import { copyFile, readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import type { GuestDefinition } from '@dwcp/cli/internal/guest'
import { toolVersion } from '../../../harness/machine.js'
import { runProgram } from '../../../harness/program.js'
import { openWanLab } from '../../../wanlab/lab.js'
import { joinByVxlan } from '../../ports/networks.js'
import { movableKiB } from '../machine-folder.js'
import { migrationReaches, type PlainQemu, PORTS_CARD, prepareMigration, QEMU, startPlainQemu } from '../plain-qemu.js'
import { ACCOUNT_SERVER } from './account.js'
import { type Client, SHELL_PORT, startClient } from './client.js'
import { cachedFolder, type GuestImage } from './debian-image.js'
import type { ServerRecipe } from './server-recipes.js'
import { SERVICES } from './services.js'

/** A server that has booted and worked. Each run of each contender begins from it. */
export interface SavedServer {
  readonly recipe: ServerRecipe
  readonly image: GuestImage
  readonly definition: GuestDefinition
  /** QEMU's arguments that load the state. */
  readonly loadArgs: readonly string[]
  /** The qcow2 file of its disk. The file system takes the first half, and the guest never touches the second. */
  readonly disk: string
  readonly diskBytes: number
  /** What the recipe's script of that name has printed, in the saved state. */
  readonly fingerprint: string
}

/** The guest's own address, at which a client reaches it without a node. */
export const GUEST_ADDRESS = '10.0.2.15'
const WORKING_DISK = 'working.qcow2'
const BOOT_ATTEMPTS = 300
const ATTEMPT_MS = 2_000

/** Boots, warms and saves the server, unless that was done before with the same recipe and the same QEMU. */
export async function savedServer(recipe: ServerRecipe): Promise<SavedServer> {
  const image = await recipe.image()
  const diskBytes = 2 * image.diskBytes
  const disk = { size: `${diskBytes / 1024}KiB`, from: image.disk }
  const append = `console=ttyS0 quiet no_timer_check ${recipe.kernelArgs}`
  const definition: GuestDefinition = {
    memory: `${await movableKiB(recipe.memoryMiB)}KiB`,
    accelerator: 'tcg',
    disks: [disk],
    ports: [SHELL_PORT, SERVICES[recipe.service].port].map(String),
    args: ['-nodefaults', '-kernel', image.kernel, '-initrd', image.initrd, '-append', append],
  }
  // Source text stands for what the guest has done, and for the devices, which a saved state must match.
  const sources = [recipe.prepare, ACCOUNT_SERVER, startPlainQemu].map(String)
  const key = [recipe, definition, sources, PORTS_CARD, await toolVersion(QEMU)]
  const folder = await cachedFolder(`saved-${recipe.service}`, key, async (place) => {
    await runProgram('qemu-img', ['convert', '-f', 'raw', '-O', 'qcow2', image.disk, join(place, WORKING_DISK)])
    await runProgram('qemu-img', ['resize', '-q', join(place, WORKING_DISK), String(diskBytes)])
    await save(recipe, definition, place)
    await rm(join(place, WORKING_DISK))
  })
  const fingerprint = await readFile(join(folder, 'fingerprint'), 'utf8')
  const loadArgs = ['-incoming', `exec:cat '${join(folder, 'state')}'`]
  return { recipe, image, definition, loadArgs, disk: join(folder, 'disk.qcow2'), diskBytes, fingerprint }
}

async function save(recipe: ServerRecipe, definition: GuestDefinition, folder: string): Promise<void> {
  await using wan = await openWanLab()
  await joinByVxlan(wan)
  await using client = await startClient(wan, GUEST_ADDRESS)
  const boot = (): Promise<PlainQemu> =>
    startPlainQemu(definition, { folder, disks: [WORKING_DISK], args: PORTS_CARD, around: (command) => wan.command('a', command) })
  if (recipe.install !== undefined) {
    await using _qemu = await boot()
    await whenBooted(client)
    await client.shell(`${recipe.install}\nsync`)
  }
  await using qemu = await boot()
  await whenBooted(client)
  await recipe.prepare(client)
  await client.connect(recipe.service, 0)
  await client.warm(recipe.warmWrites)
  await client.finish(false)
  await prepareMigration(qemu, [])
  await qemu.call('stop')
  await Promise.all([migrationReaches(qemu, 'completed'), qemu.call('migrate', { uri: 'exec:cat >state' })])
  await copyFile(join(folder, WORKING_DISK), join(folder, 'disk.qcow2'))
  // The fingerprint changes the page cache, so it is taken afterwards.
  await qemu.call('cont')
  await writeFile(join(folder, 'fingerprint'), await client.shell(recipe.fingerprint))
}

async function whenBooted(client: Client): Promise<void> {
  for (let attempt = 0; attempt < BOOT_ATTEMPTS; attempt++) {
    const [answer] = await Promise.allSettled([client.shell('true', { timeoutMs: ATTEMPT_MS }), delay(ATTEMPT_MS)])
    if (answer.status === 'fulfilled') return
  }
  throw new Error(`the guest has not booted within ${(BOOT_ATTEMPTS * ATTEMPT_MS) / 1000} s`)
}
