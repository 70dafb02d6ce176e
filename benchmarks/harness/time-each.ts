import { Bench, type Statistics } from 'tinybench'

/**
 * Calls a synchronous function once with each item.
 *
 * @returns statistics of how long a call took, in ms
 */
export function timeEach<Item>(items: readonly Item[], work: (item: Item) => void): Statistics {
  if (items.length === 0) throw new RangeError('without items there is nothing to time')
  const left = items.values()
  const bench = new Bench({ iterations: items.length, time: 0, warmup: false, throws: true })
  const callNext = (): void => {
    const { done, value } = left.next()
    if (!done) work(value)
  }
  const [result] = bench
    .add('call', callNext, { async: false })
    .runSync()
    .map((task) => task.result)
  if (result?.state !== 'completed') throw new Error('the calls were not timed')
  return result.latency
}
