import { DwcpError } from '@dwcp/interface'
import { expect, test } from 'vitest'
import { throwForTenant } from './orders.js'

test('a tenant reads that its spec lacks a bridge, and nothing else of a refusal', () => {
  const own = 'the spec of the tenant acme has no br0 in "bridges"'
  const refuse = (reason: string) => () => throwForTenant(new DwcpError('ERR_CORE_NO_ROOM', `b, which runs shop/db: ${reason}`))
  expect(refuse(own)).toThrow(new RegExp(`^${own}$`))
  expect(refuse('it has 1 GiB left')).toThrow(/^that node has no place for it$/)
})
