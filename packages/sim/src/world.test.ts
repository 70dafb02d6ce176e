import { isDwcpError } from '@dwcp/interface'
import { expect, test } from 'vitest'
import { weather } from './weather.ts'
import { createWorld, type World, type WorldOptions } from './world.ts'

type Chat = { readonly round: number }

/** Five nodes that store the messages they receive, sync them and answer. */
function chat(options: WorldOptions): World<Chat, Chat, { rounds: number }> {
  const world = createWorld<Chat, Chat, { rounds: number }>(options)
  const ids = ['a', 'b', 'c', 'd', 'e']
  for (const id of ids) {
    world.add(id, (node) => {
      let round = node.disk.value('rounds') ?? 0
      return {
        receive(from, message) {
          node.disk.append(message)
          if (message.round % 2 === 0)
            node.disk.sync((isSynced) => (isSynced ? node.send(from, { round: message.round + 1 }) : node.crash(100)))
        },
        tick() {
          round += 1
          if (round % 10 !== 0) return
          node.disk.set('rounds', round)
          for (const to of ids) if (to !== id) node.send(to, { round })
        },
      }
    })
  }
  return world
}

test('the same seed replays line for line, and another one does not', () => {
  const linesOf = (seed: number): string[] => {
    const lines: string[] = []
    const world = chat({ seed, ...weather(seed), print: (line) => lines.push(line) })
    world.run({ events: 3_000 })
    return [...lines, `${world.nowMs}`, `${world.random.unit()}`]
  }
  for (let seed = 0; seed < 10; seed++) expect(linesOf(seed)).toEqual(linesOf(seed))
  expect(linesOf(1)).not.toEqual(linesOf(2))
})

test('over some seeds the weather brings every kind of fault', () => {
  const expected = [
    'starts',
    'crashes',
    'stands still',
    'goes on',
    'clock jumps',
    'parts',
    'cuts',
    'shapes',
    'heals',
    '←',
    '×',
    'disk: sync',
  ]
  const seen = new Set<string>()
  for (let seed = 0; seed < 20; seed++) {
    const print = (line: string): void => void seen.add(line.trim().split(/ +/).slice(2, 4).join(' ').replace(/ \w$/, ''))
    chat({ seed, ...weather(seed), print }).run({ events: 5_000 })
  }
  expect([...seen]).toEqual(expect.arrayContaining(expected))
})

test('when it is calm, every node runs and every message arrives', () => {
  for (let seed = 0; seed < 10; seed++) {
    const lines: string[] = []
    const world = chat({ seed, ...weather(seed), print: (line) => lines.push(line) })
    world.run({ events: 5_000 })
    world.calm()
    lines.length = 0
    world.run({ events: 5_000 })
    expect(lines.filter((line) => !line.includes('←'))).toEqual([])
    expect(new Set(lines.map((line) => line.trim().split(/ +/)[1])).size).toBe(5)
  }
})

test('an error names seed and event, and shows the last lines', () => {
  const world = chat({ seed: 77, keptLines: 5 })
  const check = (): void => {
    if (world.events >= 300) throw new Error('two leaders')
  }
  const error = ((): unknown => {
    try {
      return world.run({ check })
    } catch (thrown) {
      return thrown
    }
  })()
  if (!isDwcpError(error, 'ERR_SIM_RUN')) throw new Error('the run went on')
  const [head, ...lines] = error.message.split('\n')
  expect(head).toMatch(/^Seed 77, event 30\d, at \d+\.\d{3} ms: two leaders$/)
  expect(lines).toHaveLength(5)
  expect(lines.join('\n')).toBe(world.trace())
  expect(error.details).toEqual({ seed: 77, event: world.events, atMs: world.nowMs })
  expect(error.cause).toMatchObject({ message: 'two leaders' })
})

test('a node that stands still loses nothing but time', () => {
  const world = createWorld<number>({ seed: 1, tickMs: 10, network: { delayMs: () => 1 } })
  const happened: string[] = []
  const node = world.add('a', () => ({
    receive: (_from, message) => void happened.push(`message ${message}`),
    tick: (nowMs) => void happened.push(nowMs > 1_000 ? 'late tick' : 'tick'),
  }))
  const other = world.add('b', () => ({ receive() {} }))
  world.run({ forMs: 15 })
  node.pause()
  happened.length = 0
  for (const message of [1, 2]) other.send('a', message)
  world.run({ forMs: 1_000 })
  expect(happened).toEqual([])
  node.resume()
  world.run({ forMs: 5 })
  expect(happened.sort()).toEqual(['late tick', 'message 1', 'message 2'])
})

test('nothing of one life reaches into the next, but messages and the disk', () => {
  const world = createWorld<string>({ seed: 1, network: { delayMs: () => 5 } })
  const happened: string[] = []
  let lives = 0
  const node = world.add('a', (self) => {
    const life = ++lives
    self.after(3, () => happened.push(`timer of ${life}`))
    return { receive: (from, message) => void happened.push(`${message} from ${from} in ${life}`) }
  })
  world.add('b', (self) => {
    self.send('a', 'hello')
    return { receive() {} }
  })
  world.run({ forMs: 2 })
  node.crash(1)
  expect(node.isRunning).toBe(false)
  node.send('b', 'nobody sends this')
  world.run({})
  expect(happened).toEqual(['hello from b in 2', 'timer of 2'])
})

test('each clock is off, drifts and jumps by itself, and ticks by its own time', () => {
  const world = createWorld<never>({ seed: 0, tickMs: 10, clocks: { skewMsMax: 1_000, driftRatioMax: 0.5 } })
  const ticks: Record<string, number[]> = { a: [], b: [] }
  const nodes = ['a', 'b'].map((id) => world.add(id, () => ({ receive() {}, tick: (nowMs) => void ticks[id]?.push(nowMs) })))
  const [startA = 0, startB = 0] = nodes.map((node) => node.clock.nowMs())
  expect(startA).not.toBe(startB)
  world.run({ forMs: 10_000 })
  for (const node of nodes) {
    const times = ticks[node.id] ?? []
    const spentMs = node.clock.nowMs() - (node.id === 'a' ? startA : startB)
    expect(Math.abs(times.length - spentMs / 10)).toBeLessThan(2)
    expect(Math.abs(spentMs - 10_000)).toBeGreaterThan(100)
  }
  const beforeMs = nodes[0]?.clock.nowMs() ?? 0
  nodes[0]?.clock.jump(-500)
  expect(nodes[0]?.clock.nowMs()).toBeCloseTo(beforeMs - 500)
})

test('ends at whichever limit comes first', () => {
  const world = chat({ seed: 1 })
  expect(world.run({ events: 10 })).toBe(false)
  expect(world.events).toBe(10)
  const fromMs = world.nowMs
  expect(world.run({ forMs: 500 })).toBe(false)
  expect(world.nowMs).toBe(fromMs + 500)
  expect(world.run({ until: () => world.nowMs > 2_000 })).toBe(true)
  const empty = createWorld({ seed: 1 })
  expect([empty.run({}), empty.events, empty.run({ forMs: 5 }), empty.nowMs]).toEqual([false, 0, false, 5])
})

test('a name is given only once', () => {
  expect(() => chat({ seed: 1 }).add('a', () => ({ receive() {} }))).toThrow(RangeError)
})
