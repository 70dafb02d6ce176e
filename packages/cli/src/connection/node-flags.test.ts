import { expect, test } from 'vitest'
import { Command } from '../command.ts'
import { addDurableFlags, readDurable } from './node-flags.ts'

test('the flags of a durable workload become its options', () => {
  const words = ['--durable', '--replicas', '2', '--wait-for-copies', '--failover-after', '1.5s']
  const flags = addDurableFlags(new Command()).parse(words, { from: 'user' }).opts()
  expect(readDurable(flags)).toEqual({ replicas: 2, whenFewer: 'wait', takeOverMs: 1500 })
})
