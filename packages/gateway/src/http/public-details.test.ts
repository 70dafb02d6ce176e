import { DwcpError } from '@dwcp/interface'
import { expect, test } from 'vitest'
import { failureOf } from './answers.ts'
import { errorForTenant } from './public-details.ts'

test('a tenant finds only its own workloads in the details, and not how full the nodes are', () => {
  const details = { workload: 'shopper/db', workloads: ['shop/db', 'bank/db', 'db'], refused: { a: 'it is full' }, reason: 'off' }
  const { error } = failureOf(errorForTenant(new DwcpError('ERR_CORE_NO_ROOM', 'no room', { retryable: true, details }), 'shop'))
  expect(error).toEqual({
    code: 'ERR_CORE_NO_ROOM',
    message: 'no room',
    retryable: true,
    details: { workloads: ['shop/db'], reason: 'off' },
  })
})
