// What a node says when its host, or the node itself, can no longer keep a guest on its LAN.
import { execFileSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { eventuallyWithin } from '@dwcp/compliance'
import { canOpenLan } from '@dwcp/sim/lan'
import { expect, onTestFinished, test, vi } from 'vitest'
import { MAIN, openLanNodes } from './lan-nodes.ts'
import { canRunGuest } from './two-nodes.ts'

const eventually = eventuallyWithin(60_000, 250)

test.runIf(canRunGuest && canOpenLan)('a guest that has lost its bridge fails the check', { timeout: 240_000 }, async () => {
  const { home, lan, on, start } = await openLanNodes()
  await start('a', '--allow-bridge', 'br0')
  writeFileSync(join(home, 'empty.raw'), Buffer.alloc(1 << 20))
  await on('a', `start --machine db --bridge br0 --disk-image ${join(home, 'empty.raw')} --memory 16MiB --disk 1MiB`)
  await on('a', 'ps --check')

  lan.shell('a', 'ip link del br0')
  await eventually(() => expect(on('a', 'ps --check')).rejects.toThrow('this host has no bridge br0'))
  lan.shell('a', 'ip link add br0 up type bridge stp_state 1')
  const advice = 'ip link set tap0 master br0'
  await eventually(() => expect(on('a', 'ps --check')).rejects.toThrow(advice))
  await eventually(() => expect(on('a', 'ps --check')).rejects.toThrow('br0 runs the spanning tree protocol'))
  lan.shell('a', `${advice}; ip link set br0 type bridge stp_state 0`)
  await eventually(() => on('a', 'ps --check'))

  lan.shell('a', 'ip link set br0 type bridge stp_state 1')
  const inspect = `import('@dwcp/core/internal/machines').then(async (m) => console.log(JSON.stringify(await m.inspectBridge('br0'))))`
  const [program = '', ...words] = lan.command('a', [process.execPath, '-e', inspect])
  expect(JSON.parse(String(execFileSync(program, words, { cwd: join(MAIN, '..') })))).toEqual([
    expect.objectContaining({ problem: expect.stringContaining('spanning tree'), isTolerable: true }),
  ])

  await on('a', 'stop db --timeout 0s')
  lan.shell('a', "echo 'deny br0' >>/etc/qemu/bridge.conf")
  await expect(on('a', 'start --machine db')).rejects.toThrow('/etc/qemu/bridge.conf denies br0')
  await start('a', '--allow-bridge', 'br0,br1')
  await eventually(() => expect(on('a', 'fleet --check')).rejects.toThrow('this host has no bridge br1'))
})

test.runIf(canRunGuest && canOpenLan)('a node without the addon lets no durable guest onto a bridge', { timeout: 240_000 }, async () => {
  const { home, on, start } = await openLanNodes()
  await start('a', '--allow-bridge', 'br0', '--group', 'a')
  writeFileSync(join(home, 'empty.raw'), Buffer.alloc(1 << 20))
  await on('a', `start --machine db --bridge br0 --durable --disk-image ${join(home, 'empty.raw')} --memory 16MiB --disk 1MiB`)
  await eventually(() => on('a', 'ps --check'))

  vi.stubEnv('DWCP_NATIVE', 'off')
  onTestFinished(() => void vi.unstubAllEnvs())
  await start('a', '--allow-bridge', 'br0', '--group', 'a')
  await eventually(() => expect(on('a', 'ps --check')).rejects.toThrow('db can send nothing'))
  await on('a', 'stop db --timeout 0s')
  await expect(on('a', 'start --machine db --durable')).rejects.toThrow('needs the native addon')
  await on('a', 'start --machine db --no-durable')
})
