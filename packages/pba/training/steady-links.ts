import type { Trace } from '../src/traces.js'

const LINKS = 48
const OBSERVATIONS = 400
const NOISE = [0, 0.003, 0.01, 0.03, 0.1] as const
const SECONDS = [0.1, 1, 1, 5] as const

/**
 * Makes traces of links that keep a rate for a while and then change to another one, like leased lines and rate limits. Recorded traces are
 * of links that vary. A network that is trained only on those expects a rate that has fallen to recover.
 */
export function steadyLinks(random: () => number): readonly Trace[] {
  return Array.from({ length: LINKS }, (_, link) => {
    const noise = NOISE[link % NOISE.length] ?? 0
    const seconds = SECONDS[link % SECONDS.length] ?? 1
    const isMeasured = link % 2 === 0
    const pathMs = 10 ** (2.5 * random())
    const losses = 0.01 * Math.max(0, random() - 0.5)
    const levelOf = (): number => 10 ** (5 + 4 * random())
    let level = levelOf()
    let left = 0
    const observations = Array.from({ length: OBSERVATIONS }, () => {
      if (left === 0) {
        left = 10 + Math.floor(150 * random())
        level = random() < 0.5 ? levelOf() : level * 4 ** (2 * random() - 1)
      }
      left -= 1
      const bytesPerSecond = level * Math.exp(noise * (random() + random() + random() - 1.5) * 2)
      if (!isMeasured) return { bytesPerSecond, seconds }
      const rttMs = pathMs * (1 + 0.2 * random() ** 4)
      return {
        bytesPerSecond,
        seconds,
        rttMs,
        cwndBytes: ((1 + random()) * bytesPerSecond * rttMs) / 1000,
        lossRatio: 2 * random() * losses,
      }
    })
    return { name: `steady ${link}`, observations }
  })
}
