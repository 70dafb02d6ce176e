import { expect, test } from 'vitest'
import { inlineDefinition } from '../qemu/inline-definition.ts'
import { asSent } from '../qemu/recorded-settings.ts'
import { requirementsOf, requireSameDefinition } from './requirements.ts'

const NAME = 'machine:memory=1GiB,cpus=1,disk=root:1GiB'
const plain = inlineDefinition('/machines', NAME)
const bridged = inlineDefinition('/machines', `${NAME},bridge=br0`)
const mac = '02:00:00:00:00:01'

test('a target or a replica takes the MAC address of the source, but no argument of QEMU in its place', async () => {
  expect(asSent(bridged, await requirementsOf({ ...bridged, mac })).mac).toBe(mac)
  expect(asSent(bridged, { mac: `${mac},romfile=/etc/passwd` }).mac).toBeUndefined()
})

test('both sides need the same bridge', async () => {
  await expect(requireSameDefinition(plain, await requirementsOf(bridged))).rejects.toThrow('"bridge" is absent on the target, and br0')
  await expect(requireSameDefinition(bridged, await requirementsOf(plain))).rejects.toThrow('"bridge" is br0 on the target, and absent')
})

test('a machine on a bridge differs in a key that 3.4.0 compares too', async () => {
  expect((await requirementsOf(bridged))['cpus']).not.toBe((await requirementsOf(plain))['cpus'])
})
