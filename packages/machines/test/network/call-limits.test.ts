import { expect, test } from 'vitest'
import { refusedCalls } from '../../src/network/call-limits.ts'
import { imageDefinition, imageName } from '../../src/qemu/image-definition.ts'
import { portsOf } from '../../src/qemu/machine-switch.ts'

const definitionWith = (options: object) => imageDefinition('/', imageName(options))

test.each([
  ['a.example:443', 'a.example:443', true],
  ['a.example:*', 'A.example:443', true],
  ['a.example:*', 'a.example:*', true],
  ['a.example:443', 'a.example:*', false],
  ['a.example:443', 'a.example:80', false],
  ['a.example:443', 'b.a.example:443', false],
  ['*.example:443', 'b.a.example:443', true],
  ['*.example:443', '*.a.example:443', true],
  ['*.a.example:443', 'a.example:443', false],
  ['*.a.example:443', 'ba.example:443', false],
  ['*.a.example:443', '*.example:443', false],
  ['*.example:*', '*:443', false],
  ['*.example:*', '10.1.2.3:443', false],
  ['10.1.2.3:*', '10.1.2.3:443', true],
  ['10.1.0.0:*', '10.1.0.0/16:443', false],
  ['10.1.0.0/16:*', '10.1.2.0/24:443', true],
  ['10.1.0.0/16:*', '10.2.0.0/24:443', false],
  ['0.0.0.0/0:*', 'a.example:443', false],
  ['*:443', '10.1.2.3:443', true],
])('a node that allows %s lets an image call %s: %s', (limit, entry, isAllowed) => {
  expect(refusedCalls(definitionWith({ allow: [entry] }), ['other.test:1', limit])).toEqual(isAllowed ? [] : [entry])
})

test('an image calls no host unless it names one, and no limit holds for the file of an operator', () => {
  expect(definitionWith({}).allow).toBeUndefined()
  expect(refusedCalls(definitionWith({ allow: ['a.example:1'] }), [])).toEqual(['a.example:1'])
  expect(refusedCalls({ name: 'db', allow: ['*:*'] }, [])).toEqual([])
})

test.each([
  [['https://a.example'], 'a host and a TCP port'],
  [['a.example:1,port=22'], 'a host and a TCP port'],
  [['localhost:80'], 'which no guest may reach'],
  [Array.from({ length: 33 }, () => 'a:1'), '32 entries at most'],
])('refuses the hosts %j', (allow, message) => expect(() => imageName({ allow })).toThrow(message))

test('other nodes find the ports of an image in a name without the options that an older one would refuse', () => {
  const definition = definitionWith({ ports: ['8080:80'], allow: ['a.example:1'] })
  expect(portsOf({ id: 'app', run: '1', definition }).definition).toBe('image:memory=256MiB,cpus=1,disk=8GiB,port=8080:80')
})
