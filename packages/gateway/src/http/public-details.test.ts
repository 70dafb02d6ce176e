import { DwcpError } from '@dwcp/interface'
import { expect, test } from 'vitest'
import { failureOf } from './answers.ts'
import { errorForTenant } from './public-details.ts'

test('a tenant finds only its own workloads in the details, and not how full the nodes are', () => {
  const details = {
    workload: 'shopper/db',
    workloads: ['shop/db', 'bank/db', 'db'],
    refused: { a: 'it is full' },
    reason: 'off',
    uid: '6d46',
  }
  const { error } = failureOf(errorForTenant(new DwcpError('ERR_CORE_NO_ROOM', 'no room', { retryable: true, details }), 'shop'))
  expect(error).toEqual({
    code: 'ERR_CORE_NO_ROOM',
    message: 'no room',
    retryable: true,
    details: { workloads: ['shop/db'], reason: 'off', uid: '6d46' },
  })
})

test('an error about a machine tells a tenant no path of the node', () => {
  const damaged = new DwcpError('ERR_MACHINE_SNAPSHOT', 'the snapshot one of shop/db is damaged: /srv/my data/one.snapshot cannot be read')
  const { message } = failureOf(errorForTenant(damaged, 'shop')).error
  expect(message).toBe('the snapshot one of shop/db is damaged: (a file of the node) cannot be read')
})
