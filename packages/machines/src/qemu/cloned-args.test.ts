import { expect, test } from 'vitest'
import { displayIn, macsIn, sharedThrough, withDisplay, withOwnIdentifiers } from './cloned-args.ts'

const MAC = '52:54:00:AB:34:01'
const UUID = '0f8e1c2a-3b4d-4e5f-8a6b-7c8d9e0f1a2b'

test.each([
  [`-nic bridge,br=br0,mac=${MAC}`, MAC],
  [`--netdev tap,id=n -device e1000,netdev=n,mac=${MAC}`, MAC],
  [`-netdev {"type":"stream","id":"n"} -device {"driver":"e1000","netdev":"n","mac":"${MAC}"}`, MAC],
  [`-net nic,macaddr=${MAC} -net tap`, MAC],
  [`-uuid ${UUID}`, UUID],
  [`-smbios type=1,uuid=${UUID}`, UUID],
  [`-device vmgenid,guid=${UUID}`, UUID],
])('each clone has an identifier of its own in %s', (line, identifier) => {
  const [one, again, other] = ['1', '1', '2'].map((salt) => withOwnIdentifiers(line.split(' '), salt).join(' '))
  expect(one).not.toContain(identifier)
  expect(one).toHaveLength(line.length)
  expect(again).toBe(one)
  expect(other).not.toBe(one)
  expect(sharedThrough(line.split(' '))).toEqual([])
})

test('a MAC address that nobody else sees, and a UUID in a path, stay as they are', () => {
  const args = ['-nic', `user,mac=${MAC}`, '-drive', `file=${UUID}.iso`, '-append', `root=UUID=${UUID}`]
  expect(withOwnIdentifiers(args, '1')).toEqual(args)
  expect(macsIn(args)).toEqual([])
})

test.each([
  ['-vnc 127.0.0.1:1', 1, '-vnc 127.0.0.1:7'],
  ['-vnc :12,password=on', 12, '-vnc 127.0.0.1:7,password=on'],
  ['-display vnc=[::1]:0', 0, '-display vnc=127.0.0.1:7'],
  ['-vnc unix:5', undefined, '-vnc unix:5'],
  ['-vnc :1,to=9', undefined, '-vnc :1,to=9'],
  ['-name a:1', undefined, '-name a:1'],
])('the display of %s is %s', (line, display, changed) => {
  expect(displayIn(line.split(' '))).toBe(display)
  expect(withDisplay(line.split(' '), 7).join(' ')).toBe(changed)
})

test.each([
  ['-nic bridge,br=br0', 'default MAC address'],
  ['-netdev tap,id=n -device e1000,netdev=n', 'default MAC address'],
  [`-nic tap,ifname=tap0,mac=${MAC}`, 'ifname=tap0'],
  ['-nic user,hostfwd=tcp::2222-:22', 'hostfwd'],
  ['-serial telnet:127.0.0.1:4444,server=on', 'telnet'],
  ['-chardev socket,id=c,host=127.0.0.1,port=4444,server=on', 'port=4444'],
  ['-spice port=5930', 'port=5930'],
  ['-device vhost-vsock-pci,guest-cid=3', 'guest-cid'],
  ['-nic user', undefined],
  ['-chardev socket,id=c,host=127.0.0.1,port=4444', undefined],
  ['-qmp unix:user.sock,server=on', undefined],
])('two machines with %s share: %s', (line, what) => {
  expect(sharedThrough(line.split(' '))).toEqual(what === undefined ? [] : [expect.stringContaining(what)])
})
