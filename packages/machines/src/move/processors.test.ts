import { expect, test } from 'vitest'
import { DEFAULT_CPU } from '../qemu/definition.ts'
import { inspectHost } from '../qemu/host.ts'
import { imageDefinition, imageName } from '../qemu/image-definition.ts'
import { CHOSEN_FEATURES } from '../qemu/processor-models.ts'
import { imageReach, readOffer } from '../qemu/processor-offers.ts'
import { type Hardware, hardwareRequirements, requireSameHardware } from './requirements.ts'

const host = await inspectHost()
const without = (pattern: RegExp): string => CHOSEN_FEATURES.filter((name) => !pattern.test(name)).join(' ')
const HASWELL = without(/avx512|adx|gfni|sha|^v/)
const ALL = CHOSEN_FEATURES.join(' ')

test.each([
  ['alone', { kvm: ALL }, [], 'x86-64-v4,+adx,+gfni,+pcid,+rdrand,+sha-ni,+vaes,+vpclmulqdq'],
  ['beside an older processor', { kvm: ALL }, [{ kvm: HASWELL }], 'x86-64-v3,+pcid,+rdrand'],
  ['beside one without AVX2', { kvm: HASWELL }, [{ kvm: 'aes avx pclmulqdq xsave' }], 'x86-64-v2,+aes,+pclmulqdq'],
  ['beside a host that emulates', { kvm: ALL, tcg: '' }, [{ tcg: without(/avx512|gfni|pcid|sha|^v/) }], 'x86-64-v3,+adx,+rdrand'],
  ['under emulation, which it keeps on a host with KVM', { tcg: HASWELL }, [{ kvm: ALL, tcg: 'aes' }], 'x86-64-v2,+aes'],
  ['beside a node that has told nothing', { kvm: ALL }, [{}], 'x86-64-v2'],
  ['beside a node without QEMU', { kvm: HASWELL }, [{ problem: 'missing' }], 'x86-64-v3,+pcid,+rdrand'],
])('a new image gets what all hosts share: %s', (_, own, others, cpu) => expect(imageReach(own, others).cpu).toBe(cpu))

test.runIf(host.problem === undefined)('QEMU says what it can emulate', async () => {
  const offer = await readOffer({ ...host, accelerator: 'tcg' })
  expect(imageReach(offer, []).cpu).toMatch(/^x86-64-v3/)
  expect(imageReach(offer, []).whyNotTo(offer)).toBeUndefined()
})

test('the name of an image has its processor, unless that is the one of 3.1.0', () => {
  const cpuOf = (cpu: string): string => imageDefinition('/', imageName({ cpu })).cpu
  expect(imageName({ cpu: 'x86-64-v2' })).toBe(imageName({}))
  expect(cpuOf('x86-64-v2')).toBe(DEFAULT_CPU)
  expect(cpuOf('x86-64-v2,+aes')).toBe(`${DEFAULT_CPU},+aes`)
  expect(cpuOf('host,-avx512f')).toBe('host,-avx512f')
})

test.each(['', '-help', 'host,pmu=on', 'host:+aes', 'host, +aes', 'host,', 7])('refuses the processor %j', (cpu) =>
  expect(() => imageName({ cpu })).toThrow('the "cpu" of an image must be'),
)

const hardware = (features: string, processor = 'GenuineIntel'): Hardware => {
  const parts = features.split(' ').map((name) => `processor feature ${name}`)
  return { type: 'pc', accelerator: 'kvm', memoryBytes: 0, blocks: [], parts, processor }
}
const arrival = (cpu: string, source: Hardware) => (): void =>
  requireSameHardware(hardware('avx2'), hardwareRequirements(source), { ...imageDefinition('/', imageName({})), cpu })

test('hosts may differ in the features that "cpu" takes away, and in no other', () => {
  const source = hardware('avx2 avx512f sse4.2')
  for (const cpu of ['host,-avx512f,-sse4.2', 'host,avx512f=off,sse4_2=off']) expect(arrival(cpu, source)).not.toThrow()
  for (const cpu of ['host,-sse4.2', 'host,-sse4.2,avx512f=off,avx512f=on'])
    expect(arrival(cpu, source)).toThrow('only the source has processor feature avx512f.')
})

test.each([hardware('avx2 avx512f'), hardware('avx2', 'AuthenticAMD')])('the advice for an image names no file', (source) => {
  expect(arrival('host', source)).toThrow('move it while it is off')
  expect(arrival('host', source)).not.toThrow('(image)')
})
