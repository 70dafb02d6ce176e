import { setTimeout as wait } from 'node:timers/promises'
import { test } from 'vitest'
import { bundleMember } from '../../../packages/dwcp/test/group/fleet.ts'
import { SECONDS, torment } from '../../../packages/dwcp/test/group/torment.ts'
import { labObstacle } from '../../wanlab/host.ts'
import { openWanLab } from '../../wanlab/lab.ts'
import { certificatesFor } from '../transport/certificates.ts'

const IDS = ['m0', 'm1', 'm2', 'm3', 'm4']
const LOSS_RATIO = 0.01

const obstacle = await labObstacle()
if (obstacle !== undefined) console.warn(`\nNO GROUP OVER A WIDE AREA TESTED: ${obstacle.message}\n`)

// In CI this test must not be skipped: a lab that cannot start fails it.
test.skipIf(obstacle !== undefined && process.env['CI'] !== 'true')(
  'members on both sides of a wide area keep one store, whatever is killed, paused or cut',
  { timeout: SECONDS * 1000 + 180_000 },
  async () => {
    await using bundle = await bundleMember()
    await using lab = await openWanLab({ rttMs: 100, lossRatio: LOSS_RATIO, rateBitsPerSecond: 500e6, queueMs: 50 })
    await torment(bundle.program, IDS, {
      address: (side) => lab.address(side),
      command: (side, command) => lab.command(side, command),
      certificates: await certificatesFor(IDS),
      async cut(forMs) {
        // The lab cannot lose every packet, so this is the nearest to a cut link.
        await lab.set({ lossRatio: 0.999 })
        await wait(forMs)
        await lab.set({ lossRatio: LOSS_RATIO })
      },
    })
  },
)
