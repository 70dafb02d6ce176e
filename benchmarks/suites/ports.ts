import { setTimeout as delay } from 'node:timers/promises'
import { openGuestLab } from '@dwcp/cli/internal/guest'
import { startPeer } from '../harness/process.js'
import type { Case, Measurement, Suite } from '../harness/suite.js'
import { labObstacle } from '../wanlab/host.js'
import { openWanLab, type WanLab } from '../wanlab/lab.js'
import { QEMU } from './machines/plain-qemu.js'
import { canGoOn, guestObstacle } from './machines.js'
import { joinByVxlan, MEMORY_MIB, type Network, overVxlan, throughPorts } from './ports/networks.js'
import { rejectLate } from './wan/late.js'

const MIB = 2 ** 20
/** The client is watched before a move and after it, since the emulator must translate the guest's code again in a new process. */
const SETTLE_MS = 1_500

const moveAndBulk: Case = {
  name: 'a client beside the source, 100 Mbit/s and 40 ms',
  metrics: [
    { name: 'longest wait in the move', unit: 'ms', better: 'lower', exact: false },
    { name: 'one connection to the guest', unit: 'Mbit/s', better: 'higher', exact: false },
    { name: 'one connection from the guest', unit: 'Mbit/s', better: 'higher', exact: false },
  ],
  // Each run has new processes, so there is nothing to warm up.
  warmups: 0,
  async open(context) {
    const wan = await openWanLab({ rttMs: 40, rateBitsPerSecond: 100e6, queueMs: 50, lossRatio: 0 })
    await joinByVxlan(wan)
    const bulkBytes = (context.short ? 1 : 32) * MIB
    return {
      data: {
        kind: `a guest of ${MEMORY_MIB} MiB whose Redis gets 100 records of 1 KiB each second, and then one random value`,
        bytes: bulkBytes,
      },
      contenders: [throughPorts, overVxlan].map((network) => ({
        name: network.name,
        ours: network === throughPorts,
        run: () => measure(network, wan, bulkBytes),
      })),
      async [Symbol.asyncDispose]() {
        await using used = wan
        await rejectLate(used, context)
      },
    }
  },
}

export const suite: Suite = {
  name: 'ports',
  purpose: "A client stays behind while an emulated guest moves: through a published port, plaintext, beside QEMU's migration over VXLAN.",
  tools: [QEMU],
  async cases(context) {
    return canGoOn(context, 'machines in the WAN lab', (await guestObstacle()) ?? (await labObstacle())?.message) ? [moveAndBulk] : []
  },
}

async function measure(network: Network, wan: WanLab, bulkBytes: number): Promise<Measurement> {
  await using lab = await openGuestLab()
  await using machine = await network.start(lab, wan)
  const client = startPeer(new URL('ports/client-process.js', import.meta.url), (command) => wan.command('a', command))
  try {
    await client.ask({ method: 'begin', argument: machine.redis })
    await delay(SETTLE_MS)
    await client.ask({ method: 'forgetWaits' })
    await machine.move()
    await delay(SETTLE_MS)
    const waitMs = await client.ask<number>({ method: 'finish' })
    const { toMs, fromMs } = await client.ask<{ toMs: number; fromMs: number }>({ method: 'bulk', argument: bulkBytes })
    const rateOf = (ms: number): number => (bulkBytes * 8) / ms / 1000
    console.error(`  wait ${waitMs.toFixed(0)} ms, ${rateOf(toMs).toFixed(1)} Mbit/s to the guest, ${rateOf(fromMs).toFixed(1)} from it`)
    return {
      'longest wait in the move': waitMs,
      'one connection to the guest': rateOf(toMs),
      'one connection from the guest': rateOf(fromMs),
    }
  } finally {
    // The process ends instead of answering.
    await client.ask({ method: 'exit' }).catch(() => undefined)
  }
}
