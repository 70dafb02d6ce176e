/** Measures one figure of the benchmark suite `state`, whose parts the package does not export, and prints it as JSON. */
import { ITEM_BYTES } from '../../../src/reconcile/keyed-set.js'
import { exchange, numberedItems } from '../exchange.js'
import { modelledSpreadMs, simulatedSpreadMs } from './spread.js'
import { bytesPerNodeAndSecond } from './traffic.js'

const [figure = '', ...numbers] = process.argv.slice(2)
const [seed = 1, size = 0, differing = 0] = numbers.map(Number)

const FIGURES: Record<string, () => Record<string, number>> = {
  reconcile() {
    const half = differing / 2
    const all = numberedItems(size + half)
    const { difference, bytes, roundTrips } = exchange(all.slice(0, size), all.slice(half), new Uint8Array(8).fill(seed))
    const found = [difference?.onlyOurs, difference?.onlyTheirs].join(' ')
    if (difference === undefined || found !== [all.slice(0, half), all.slice(size)].join(' ')) throw new Error('The difference is wrong')
    return { 'bytes without the missing items': bytes - half * ITEM_BYTES, bytes, 'round trips': roundTrips }
  },
  model: () => ({ 'last node has it': modelledSpreadMs(size, seed) / 1000 }),
  core: () => ({ 'last node has it': simulatedSpreadMs(size, seed) / 1000 }),
  gossip: () => ({ 'sent by each node': bytesPerNodeAndSecond(size, seed, false) }),
  push: () => ({ 'sent by each node': bytesPerNodeAndSecond(size, seed, true) }),
}
console.log(JSON.stringify(FIGURES[figure]?.()))
