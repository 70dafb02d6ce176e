// How QEMU is kept from stopping a guest at a moment of its own choice. With the capability `switchover-ack` it waits for a message
// from the target, and until then goes on with its passes for as long as the guest runs.
import type { Socket } from 'node:net'
import * as v from 'valibot'
import { stampOf } from './file-content.js'
import { qemuPath, qemuProgram, runTool } from './host.js'
import type { Qmp } from './qmp.js'

const LEGACY = 'switchover-ack-legacy'
const SWITCHOVER_ACK = Uint8Array.of(0, 7, 0, 0)
const Capabilities = v.array(v.object({ capability: v.string() }))

/** What the program with this path and stamp has answered. */
let asked: { readonly program: string; readonly hold: readonly string[] } | undefined

/**
 * The arguments with which `switchover-ack` holds every machine. A QEMU that has this property otherwise waits only if a device asks it
 * to, and one that lacks it refuses to start with it. Asking delays a move, so it is done again only when the program has been replaced.
 */
export async function holdArguments(): Promise<readonly string[]> {
  try {
    const path = qemuPath()
    const program = JSON.stringify([path, await stampOf(path)])
    if (asked?.program === program) return asked.hold
    const properties = await runTool(qemuProgram(), ['-device', 'migration,help'])
    asked = { program, hold: properties.includes(` ${LEGACY}=`) ? ['-global', `migration.${LEGACY}=on`] : [] }
    return asked.hold
  } catch {
    // A QEMU that cannot be run says so when it is launched.
    return []
  }
}

/** Whether QEMU can be kept from stopping an idle guest by itself. */
export async function canHoldSwitchover(qmp: Qmp): Promise<boolean> {
  return (await qmp.query(Capabilities, 'query-migrate-capabilities')).some(({ capability }) => capability === 'switchover-ack')
}

/** Makes QEMU go on with its passes for as long as it can. @returns whether it opens a return path, on which it needs a goodbye */
export async function holdSwitchover(qmp: Qmp): Promise<boolean> {
  const [hasAck, parameters] = await Promise.all([
    canHoldSwitchover(qmp),
    qmp.query(v.record(v.string(), v.unknown()), 'query-migrate-parameters'),
  ])
  await Promise.all([
    qmp.setCapabilities({ events: true, 'pause-before-switchover': true, ...(hasAck && { 'return-path': true, 'switchover-ack': true }) }),
    qmp.call('migrate-set-parameters', {
      'max-bandwidth': 2 ** 40,
      'downtime-limit': 1,
      ...('avail-switchover-bandwidth' in parameters && { 'avail-switchover-bandwidth': 2000 }),
    }),
  ])
  return hasAck
}

/** Lets QEMU stop the guest when nothing is left to send, or else at its next look at the limits. `stream` is that of the memory. */
export function allowSwitchover(qmp: Qmp, stream: Socket): void {
  stream.write(SWITCHOVER_ACK)
  // Best effort: the driver stops the guest if QEMU does not.
  qmp.call('migrate-set-parameters', { 'avail-switchover-bandwidth': 2 ** 50 }).catch(() => undefined)
}
