import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { connect, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { Qmp } from './qmp.js'

test.skipIf(process.platform !== 'linux')('the last event of a QEMU is heard although commands are sent after its end', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'dwcp-qmp-'))
  const server = createServer().listen(join(folder, 'qmp'))
  onTestFinished(() => {
    server.close()
    rmSync(folder, { recursive: true })
  })
  const socket = connect(join(folder, 'qmp'))
  const [[qemu]] = await Promise.all([once(server, 'connection'), once(socket, 'connect')])
  const qmp = new Qmp(socket, () => new Error('QEMU has ended'))
  const heard: unknown[] = []
  qmp.events.on('SHUTDOWN', (data) => heard.push(data))

  // All of this happens before the node reads again, as it does when the node is busy.
  qemu.write('{"event":"SHUTDOWN","data":{"guest":true}}\n')
  qemu.destroy()
  const answers = [qmp.status(), qmp.status(), qmp.status()]

  await Promise.all(answers.map((answer) => expect(answer).rejects.toThrow('QEMU has ended')))
  expect(heard).toEqual([{ guest: true }])
})
