import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { deriveStatus, type StatusFacts, WORKLOAD_STATUSES, type WorkloadStatusName } from './workload-status.ts'

const CASES: readonly (readonly [string, StatusFacts, WorkloadStatusName])[] = [
  ['runs', { state: 'running' }, 'running'],
  ['an older node has published without more', {}, 'running'],
  ['is being created', { state: 'waiting', durable: { condition: 'recovering' }, activity: 'starting' }, 'starting'],
  ['waits for the node that has given it', { state: 'waiting' }, 'blocked'],
  ['is idle', { durable: { condition: 'running', isAsleep: true } }, 'sleeping'],
  ['is idle and lacks a copy', { durable: { condition: 'short of copies', isAsleep: true } }, 'degraded'],
  ['leaves', { state: 'leaving', phase: 'copying' }, 'migrating'],
  ['leaves an older node', { migration: { phase: 'stopped' }, condition: { name: 'paused' } }, 'migrating'],
  ['arrives', { state: 'waiting', durable: { condition: 'recovering' }, activity: 'migrating' }, 'migrating'],
  ['gets no answer from its target', { state: 'settling', phase: 'settling' }, 'blocked'],
  ['has an owner that is not known yet', { state: 'settling' }, 'blocked'],
  ['is upgraded after a trap', { durable: { condition: 'failed' }, activity: 'upgrading' }, 'upgrading'],
  ['is being loaded', { state: 'waiting', durable: { condition: 'recovering' } }, 'recovering'],
  ['is no longer loaded, since it ends', { state: 'waiting', durable: { condition: 'recovering' }, activity: 'stopping' }, 'stopping'],
  ['has a full disk', { durable: { condition: 'held up' } }, 'blocked'],
  ['waits for a keeper', { state: 'waiting', durable: { condition: 'failed', waitsForKeeper: true } }, 'blocked'],
  ['has trapped', { state: 'waiting', durable: { condition: 'failed' } }, 'failed'],
  ['has a guest that was paused', { condition: { name: 'paused' } }, 'paused'],
  ['has a guest that has crashed', { condition: { name: 'guest-panicked', problem: 'has panicked' } }, 'failed'],
  ['is a stopped program', { durable: { condition: 'short of copies', stoppedBy: 'spec' } }, 'stopped'],
  ['is a stopped machine', { state: 'ended', cause: 'stopped' }, 'stopped'],
  ['is off', { off: {} }, 'stopped'],
  ['is off and opened for a move', { condition: { name: 'off' } }, 'stopped'],
  ['is off and has lost a disk', { off: { problem: 'has lost a disk' } }, 'failed'],
  ['its owner calls upgrading', { status: 'upgrading', durable: { condition: 'running' } }, 'upgrading'],
  ['ran on a node that is silent', { status: 'running', isOwnerSilent: true }, 'unreachable'],
  ['has left without news', { state: 'moved' }, 'unknown'],
  ['has finished', { state: 'ended', cause: 'finished' }, 'finished'],
  ['was lost with its node', { state: 'ended', cause: 'node-dead', isOwnerSilent: true }, 'ended'],
]

test.each(CASES)('a workload that %s has one status', (_, facts, status) => {
  expect(deriveStatus(facts)).toBe(status)
})

test('the manual explains each status, and no other', () => {
  const page = readFileSync(new URL('../../../../docs/operating/check-a-workload.md', import.meta.url), 'utf8')
  const section = page.split(/^## /m).find((text) => text.startsWith('Statuses\n')) ?? ''
  expect(new Set(Array.from(section.matchAll(/^\| `(\w+)`/gm), ([, status]) => status))).toEqual(new Set(WORKLOAD_STATUSES))
})
