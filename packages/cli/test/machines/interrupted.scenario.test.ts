// Orders that meet the guest of an image in its boot or its pause, or that lose their node.
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { machineDirectory } from '@dwcp/core/internal/machines'
import { expect, onTestFinished, test } from 'vitest'
import { openHome, startIn } from '../durable-nodes.ts'
import { processesIn } from '../qemu-processes.ts'
import { canBoot, writeScriptImage } from './script-image.ts'

const WAIT = { timeout: 120_000, interval: 250 }
const PENDING = 'at its next boot it gets changed settings or secrets'
const QUICK = ['--healthy-for', '2s']

test.runIf(canBoot)('an image gets the version and the secret that are wanted of it', { timeout: 900_000 }, async () => {
  const home = await openHome()
  onTestFinished(() => processesIn(home).forEach((pid) => void process.kill(pid, 'SIGKILL')))
  const machines = join(home, 'definitions')
  mkdirSync(machines)
  const open = () => startIn(home, 'node', '--node-id', 'a', '--machines', machines)
  const image = (version: string): string =>
    writeScriptImage(join(home, version), `trap 'echo ending; sleep 3; exit 0' TERM; echo "runs ${version}$WORD"; sleep 999 & wait`, {
      Volumes: { '/data': {} },
    })
  const said = (): string => readFileSync(join(machineDirectory(join(home, 'dwcp/a/machines'), 'app'), 'console.log'), 'utf8')
  const ran = (...runs: string[]) => expect.poll(() => said().match(/(?<=^runs )\S+/gm), WAIT).toEqual(runs)
  let a = await open()
  const succeeds = async (...words: string[]) => expect(await a.dwcp(...words)).toMatchObject({ status: 0 })

  // A stop during the first boot is no failure, and leaves disks that boot.
  await succeeds('start', '--image', image('one'), '--id', 'app')
  await expect.poll(said, { ...WAIT, interval: 10 }).toContain('unpacking the image')
  await succeeds('stop', 'app')
  expect(said()).not.toContain('[error')

  // The guest has not read its version yet, so it needs no reboot.
  await succeeds('start', 'app')
  await succeeds('upgrade', 'app', '--image', image('two'), ...QUICK)
  await expect.poll(said, WAIT).toMatch(/runs two[^]*is healthy/)
  expect(said()).not.toContain('has not ended in time')
  const before = said().match(/(?<=^runs )\S+/gm) ?? []

  const cut = a.dwcp('upgrade', 'app', '--image', image('three'), ...QUICK)
  await expect.poll(said, WAIT).toMatch(/runs two[^]*ending/)
  await a.stop('SIGKILL')
  await cut
  a = await open()
  await ran(...before, 'three')
  await expect.poll(said, WAIT).toMatch(/runs three[^]*is healthy/)

  await succeeds('pause', 'app')
  writeFileSync(join(home, 'word'), '-new')
  await succeeds('secret', 'set', 'app', 'WORD', '--file', join(home, 'word'))
  await succeeds('reboot', 'app')
  await ran(...before, 'three', 'three-new')
  const listed = async (): Promise<string> => (await a.dwcp('ps')).stdout
  await expect.poll(listed, WAIT).not.toContain(PENDING)

  await succeeds('env', 'set', 'app', 'MORE=1')
  await a.stop('SIGKILL')
  a = await open()
  await expect.poll(listed, WAIT).toContain(PENDING)
  await succeeds('ps', '--check')
})
