import { expect, test } from 'vitest'
import { withCloudInitWarning } from './cloud-init-warning.js'

const started = { id: 'db', kind: 'qemu', status: 'running', state: 'running', epoch: 1, owner: 'a' } as const
const warningOf = (spec: Parameters<typeof withCloudInitWarning>[1]) => withCloudInitWarning(started, spec).ignored

test.each([
  '',
  '#cloud-config\r\nusers: []',
  '\uFEFF\n#Cloud-Config\n',
  '#!/bin/sh\n',
  '## template: jinja\n#cloud-config\n',
  'Content-Type: multipart/mixed; boundary="x"\nMIME-Version: 1.0\n',
])('the user data %j gets no warning', (userData) => {
  expect(warningOf({ cloudInit: { userData } })).toBeUndefined()
})

test.each(['ssh_authorized_keys: []', 'ssh-ed25519 AAAA x', '# cloud-config\nusers: []'])('the user data %j is warned of', (userData) => {
  expect(warningOf({ cloudInit: { userData } })).toContain('cloud-init ignores the user data of db')
})
