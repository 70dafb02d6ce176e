/** How many shards, or workloads of a `count`, get an order at the same time. */
const AT_ONCE = 8

/** Does `work` for a few items at a time, and gives the outcomes in their order. One that is slow or fails holds up no other. */
export async function settleEach<Item, Result>(
  items: readonly Item[],
  work: (item: Item) => Promise<Result>,
  atOnce: number = AT_ONCE,
): Promise<readonly PromiseSettledResult<Result>[]> {
  const results: PromiseSettledResult<Result>[] = []
  const left = items.entries()
  const workOn = async (): Promise<void> => {
    for (const [at, item] of left) [results[at]] = await Promise.allSettled([work(item)])
  }
  await Promise.all(Array.from({ length: atOnce }, workOn))
  return results
}

/** Gives the values of such outcomes. @throws the first failure */
export const valuesOf = <Result>(results: readonly PromiseSettledResult<Result>[]): readonly Result[] =>
  results.map((result) => {
    if (result.status === 'rejected') throw result.reason
    return result.value
  })
