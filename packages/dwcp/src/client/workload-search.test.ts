import { type Address, systemClock } from '@dwcp/interface'
import { expect, it } from 'vitest'
import { encodeMessage, WORKLOAD_CHANNEL } from '../workloads/request-messages.js'
import { type KnownNode, KnownNodes } from './known-nodes.js'
import { type Seeker, WorkloadSearch } from './workload-search.js'

const addressOf = (at: number): Address => ({ host: '192.0.2.1', port: 7400 + at })
const ignore = (): void => undefined

/** A client that was given n0, and knows that n1 runs a durable workload with a standby on n2. All others go on naming n1. */
function searchAmong(count: number, isOwnerSilent = true): string[][] {
  const listener = { onLink: ignore, onReply: ignore, onResults: ignore }
  const nodes = new KnownNodes([addressOf(0)], { open: () => expect.unreachable(), listener, clock: systemClock })
  const owner = nodes.find('n1', addressOf(1)) as KnownNode
  for (let at = 2; at < count; at++) nodes.find(`n${at}`, addressOf(at))
  owner.useLink({
    name: 'n1',
    closed: new Promise(ignore),
    send: () => true,
    listen: (on) =>
      on(WORKLOAD_CHANNEL, encodeMessage({ kind: 'standbys', workload: 'w', nodes: [{ name: 'n2', address: addressOf(2) }] })),
    close: async () => undefined,
  })
  const asked: KnownNode[] = []
  const seeker: Seeker = {
    location: { node: owner, epoch: 1 },
    isHeld: true,
    aim: ignore,
    probe: (node) => asked.push(node) > 0,
    giveUp: () => expect.unreachable(),
  }
  const search = new WorkloadSearch({ workload: 'w', sequence: 1, node: owner }, { nodes, seeker })
  const silence = (): string[] => {
    search.onSilence()
    for (const node of asked) if (node !== owner) search.onReply(node, { kind: 'moved', workload: 'w', owner: 'n1', epoch: 1 })
    if (!isOwnerSilent && asked.includes(owner)) search.onReply(owner, { kind: 'here', workload: 'w', epoch: 1 })
    return asked.splice(0).map(({ name = 'n0' }) => name)
  }
  // Each entry stands for `resendMs`, so a longer pause leaves some empty.
  const rounds: string[][] = []
  while (rounds.length < 1000) rounds.push(...Array.from({ length: search.pauseRatio - 1 }, () => []), silence())
  return rounds
}

const timesAsked = (rounds: readonly string[][], name: string): number => rounds.flat().filter((one) => one === name).length

it('asks each of a few other nodes at every silence of the owner for 10 s, and in the end at every tenth', () => {
  const rounds = searchAmong(8)
  for (const names of rounds.slice(2, 100)) expect(new Set([...names, 'n1']).size).toBe(8)
  expect(timesAsked(rounds.slice(-100), 'n2')).toBeOneOf([9, 10])
})

it('of many nodes, asks the given one and the standby at every silence of the owner, and the others in turn', () => {
  const rounds = searchAmong(40)
  for (const names of rounds.slice(2, 100)) {
    expect(names).toEqual(expect.arrayContaining(['n0', 'n2']))
    expect(names.length).toBeLessThanOrEqual(4)
  }
  expect(new Set(rounds.flat()).size).toBe(40)
})

it('doubles the pauses for the node that has the requests, up to ten silences', () => {
  const askedAt = searchAmong(3).flatMap((names, at) => (names.includes('n1') ? [at + 1] : []))
  expect(askedAt.slice(0, 7)).toEqual([1, 2, 4, 8, 16, 26, 36])
})

it('asks few questions while the owner says that it is there, and goes on asking the standby', () => {
  const rounds = searchAmong(3, false).slice(0, 30)
  expect(rounds.flat().length).toBeLessThanOrEqual(18)
  expect(timesAsked(rounds, 'n2')).toBeGreaterThanOrEqual(4)
})
