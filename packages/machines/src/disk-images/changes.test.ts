import { expect, test } from 'vitest'
import { inlineDefinition, inlineName, readInlineName } from '../qemu/inline-definition.js'
import { describeChange, parseChange, withChange } from './changes.js'

const NAME = 'machine:memory=2GiB,cpus=2,disk=root:20GiB,disk=logs:1GiB,disk=data:9GiB,port=[::1]:2222:22,firmware=uefi,cloud-init=1'
const changed = (change: object, next = NAME): string =>
  inlineName(withChange(readInlineName(next), parseChange(change), readInlineName(NAME)))

test('a name gives the disks, then the built-in drives', () => {
  const { disks, ports } = inlineDefinition('/machines', NAME)
  expect(disks.map(({ name, role }) => name ?? role)).toEqual(['root', 'logs', 'data', 'firmware', 'cloud-init'])
  expect(ports).toEqual(['[::1]:2222:22'])
})

test.each([`${NAME},args=-hda`, NAME.replace('logs', '../x'), NAME.replace('root', 'boot'), NAME.replace('cpus=2', 'cpus=2,cpu=host:x=y')])(
  'the name %s is refused',
  (name) => expect(() => readInlineName(name)).toThrow(expect.objectContaining({ code: 'ERR_MACHINE_DEFINITION' })),
)

test.each([
  [{}, ''],
  [{ memory: '2048 MiB', disk: '1GiB' }, ''],
  [{ memory: '4G', ports: [] }, 'memory 4GiB, ports none'],
  [{ bridge: 'br0' }, 'ports none, bridge br0'],
  [{ disks: ['more:1GiB', 'logs:delete', 'data:10GiB'] }, 'disk data:10GiB, disk more:1GiB, no disk logs'],
  [{ isComplete: true, disks: ['data:9GiB'] }, 'memory 1GiB, cpus 1, ports none, firmware bios, no disk logs'],
])('the change %j means: %s', (change, words) => expect(describeChange(NAME, changed(change))).toBe(words))

test('a change that waits can be taken back, and a disk then keeps its place and its size', () => {
  const next = changed({ disk: '90GiB', disks: ['logs:delete'] })
  expect(changed({ disk: '20GiB', disks: ['logs:8MiB'] }, next)).toBe(NAME)
})

test.each([
  [{ disks: ['root:delete'] }, 'cannot be removed'],
  [{ bridge: 'br0', ports: ['22'] }, 'takes neither'],
  [{ disks: ['1GiB'] }, 'NAME:SIZE'],
  [{ disks: ['a:1GiB', 'a:2GiB'] }, 'twice'],
  [{ disks: ['a:/dev/sda'] }, 'with its unit'],
  [{ cloudInit: { userData: 'x'.repeat(65_537) } }, /^[^x]*texts[^x]*$/],
  [{ cloudInit: 'password: x' }, /^[^x]*texts[^x]*$/],
])('change %# is refused', (change, message) => expect(() => changed(change)).toThrow(message))
