import { formatCount } from './units.js'

/** Counts how often each word occurs, as in "450 alive, 50 gone". The most frequent comes first. */
export function tallyText(words: readonly string[], joint = ' '): string {
  const counts = new Map<string, number>()
  for (const word of words) counts.set(word, (counts.get(word) ?? 0) + 1)
  return [...counts]
    .toSorted(([, one], [, other]) => other - one)
    .map(([word, count]) => `${formatCount(count)}${joint}${word.replace(/, (.*)/, ' ($1)')}`)
    .join(', ')
}

/** Keeps the first few of each kind, so that many of one kind do not hide the only one of another. The order stays. */
export function firstOfEach<Item>(items: readonly Item[], kindOf: (item: Item) => string, count: number): readonly Item[] {
  const seen = new Map<string, number>()
  return items.filter((item) => {
    const place = seen.get(kindOf(item)) ?? 0
    seen.set(kindOf(item), place + 1)
    return place < count
  })
}

/** The line below a list that was cut, if it was. */
export const moreLines = (all: readonly unknown[], shown: readonly unknown[], what: string): readonly string[] =>
  all.length > shown.length ? [`… and ${formatCount(all.length - shown.length)} more ${what}`] : []
