import { DwcpError } from '@dwcp/interface'
import { expect, test } from 'vitest'
import { throwForTenant } from './orders.js'

test('a tenant reads that its spec lacks a bridge, and no other refusal of a definition', () => {
  const refuse = (details: Record<string, string>) => () =>
    throwForTenant(new DwcpError('ERR_MACHINE_DEFINITION', 'its words', { details }))
  expect(refuse({ reason: 'bridge-of-tenant' })).toThrow('its words')
  expect(refuse({})).toThrow('that node has no such definition')
})
