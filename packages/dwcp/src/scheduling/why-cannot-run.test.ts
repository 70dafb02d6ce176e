import { expect, test } from 'vitest'
import { FEATURE_LEVEL } from '../fleet/features.ts'
import type { NodeMetadata } from '../fleet/fleet-messages.ts'
import { whyCannotRun } from './why-cannot-run.ts'

const ROOM = { cpuMilli: 1000, memoryBytes: 2 ** 30 }
const ROLES = { isDraining: false, isInGroup: true, hasJoined: true }
const node = (level: number): NodeMetadata => ({ capacity: ROOM, free: ROOM, labels: {}, ...ROLES, kinds: ['wasm'], level })
const WITH_CRYPTO = { program: 'sha-256:00;abi=5;source=00' }

test.each([
  [node(FEATURE_LEVEL), WITH_CRYPTO, undefined],
  [node(49), WITH_CRYPTO, 'it is too old for a class that uses crypto.subtle'],
  [node(49), { program: 'sha-256:00;abi=4;source=00' }, undefined],
  [node(FEATURE_LEVEL), { kind: 'qemu' }, 'it runs no workloads of the kind qemu'],
  [undefined, WITH_CRYPTO, undefined],
])('a copy counts only on a node that can run it (%#)', (metadata, workload, why) => expect(whyCannotRun(metadata, workload)).toBe(why))
