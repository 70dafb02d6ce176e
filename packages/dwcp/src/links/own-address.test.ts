import { syncBuiltinESMExports } from 'node:module'
import os from 'node:os'
import { expect, onTestFinished, test, vi } from 'vitest'
import { OwnAddress } from './own-address.js'

/** What a node announces while its host has each of these lists of addresses in turn. */
function announced(told: string, [first, ...later]: readonly (readonly string[])[]): readonly string[] {
  const interfaces = vi.spyOn(os, 'networkInterfaces')
  const have = (hosts: readonly string[] = []) =>
    interfaces.mockReturnValue({ eth0: hosts.map((address) => ({ address, cidr: `${address}/24`, internal: false }) as never) })
  syncBuiltinESMExports()
  onTestFinished(() => {
    interfaces.mockRestore()
    syncBuiltinESMExports()
  })
  have(first)
  const own = new OwnAddress({ host: told, port: 7400 }, { contacts: [{ host: '198.51.100.1' }], listensOnIPv6: false })
  const all = [own.address.host]
  own.changes.follow(({ host }) => all.push(host))
  for (const hosts of later) {
    have(hosts)
    own.renew()
  }
  return all
}

test.each([
  ['follows the host into another network', '0.0.0.0', [['192.168.1.10'], [], ['10.0.0.7']], ['192.168.1.10', '10.0.0.7']],
  ['outlasts a time offline', '0.0.0.0', [['192.168.1.10'], [], ['192.168.1.10']], ['192.168.1.10']],
  ['stays when the host gets one more', '0.0.0.0', [['192.168.1.10'], ['172.17.0.1', '192.168.1.10']], ['192.168.1.10']],
  [
    'does not stay with a bridge for containers',
    '0.0.0.0',
    [['10.0.0.7'], ['172.17.0.1'], ['172.17.0.1', '10.0.0.7']],
    ['10.0.0.7', '172.17.0.1', '10.0.0.7'],
  ],
  ['is chosen later if the node starts offline', '0.0.0.0', [[], ['192.168.1.10']], ['127.0.0.1', '192.168.1.10']],
  ['stays if the user has named it', '203.0.113.5', [['192.168.1.10'], ['10.0.0.7']], ['203.0.113.5']],
])('the announced address %s', (_what, told, interfaces, expected) => {
  expect(announced(told, interfaces)).toEqual(expected)
})
