// A node of today takes over the machines that a release before 3.4.0 has made in its directory. `npm run test:released` runs this.
import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { inspectHost, machineDirectory } from '@dwcp/core/internal/machines'
import { describe, expect, onTestFinished, test } from 'vitest'
import { processesIn } from '../qemu-processes.ts'
import { twoBuilds } from '../two-builds.ts'
import { echoFirmware } from './echo-firmware.ts'
import { canReadSeeds, readSeed, seedDriveOf } from './read-seed.ts'
import { canBoot, writeScriptImage } from './script-image.ts'

const THIRD_RELEASE = process.env['DWCP_THIRD_RELEASE'] ?? ''
const FOURTH_RELEASE = process.env['DWCP_FOURTH_RELEASE'] ?? ''
const FIFTH_RELEASE = process.env['DWCP_FIFTH_RELEASE'] ?? ''
const SIXTH_RELEASE = process.env['DWCP_SIXTH_RELEASE'] ?? ''
const LONG = { timeout: 600_000 }
const WAIT = { timeout: 240_000, interval: 500 }
const { problem, version = '' } = await inspectHost()

/** The host has one node, which runs the release and then today's build. `on` gives a command of the build that runs. */
function hostOf(release: string) {
  const { directoryOf, dwcp, folders, start } = twoBuilds(release)
  let build: 'released' | 'today'
  const on = (command: string, ...words: readonly string[]): Promise<string> => dwcp(build, command, '--dir', directoryOf('a'), ...words)
  return {
    directoryOf,
    folders,
    on,
    /** Lets the release run `make`, and then upgrades the node. Its machines run on. */
    async upgradeAfter(make: () => Promise<unknown>): Promise<void> {
      const home = directoryOf('')
      const node = ['node', '--machines', directoryOf('definitions')]
      onTestFinished(() => {
        for (const pid of processesIn(home)) process.kill(pid, 'SIGKILL')
      })
      mkdirSync(directoryOf('definitions'))
      build = 'released'
      const { child } = await start(build, 'a', node)
      await make()
      child.kill()
      await once(child, 'exit')
      build = 'today'
      await start(build, 'a', node)
    },
    define: (name: string, keys: object): void => writeFileSync(directoryOf(`definitions/${name}.json`), JSON.stringify(keys)),
    /** Each boot adds its version to a file in /data, and prints that. */
    image: (name: string, config: object = {}): string =>
      writeScriptImage(
        directoryOf(name),
        `trap 'exit 0' TERM; mkdir -p /data; echo ${name}$WORD >>/data/boots; sync; echo has $(cat /data/boots); while :; do sleep 0.2; done`,
        config,
      ),
    logged: (boots: string): Promise<void> => expect.poll(() => on('logs', 'app'), WAIT).toContain(`has ${boots}\n`),
    /** Returns the value of an option with which the QEMU of `db` runs. */
    qemuOption(name: string): string | undefined {
      const pid = readFileSync(join(machineDirectory(directoryOf('a/machines'), 'db'), 'pid'), 'utf8').trim()
      const words = readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0')
      return words[words.indexOf(name) + 1]
    },
  }
}

describe.runIf(THIRD_RELEASE !== '' && problem === undefined)('of 3.0.0', LONG, () => {
  const { define, directoryOf, folders, on, qemuOption, upgradeAfter } = hostOf(THIRD_RELEASE)

  test('a machine gets a console, and keeps its processor', async () => {
    await upgradeAfter(() => {
      writeFileSync(directoryOf('definitions/rom'), echoFirmware())
      define('db', { memory: '16392KiB', accelerator: 'tcg', disks: [{ size: '1MiB' }], args: ['-nodefaults', '-bios', 'rom'] })
      return on('start', '--machine', 'db')
    })
    const main = join(folders.today, 'packages', 'cli', 'dist', 'main.js')
    execFileSync(process.execPath, [main, 'console', 'db', '--dir', directoryOf('a')], { input: 'typed' })
    await expect.poll(() => on('console', 'db', '--history'), WAIT).toBe('typed')
    await on('end', 'db')
    await on('start', '--machine', 'db')
    expect(qemuOption('-cpu')).toBe('qemu64')
  })
})

describe.runIf(FOURTH_RELEASE !== '' && canBoot)('of 3.1.0', LONG, () => {
  const { directoryOf, image, logged, on, upgradeAfter } = hostOf(FOURTH_RELEASE)

  test('the machine of an image keeps its single disk, and refuses what its first process cannot do', async () => {
    const words = ['--image', image('one', { Volumes: { '/data': {} } }), '--id', 'app']
    await upgradeAfter(() => on('start', ...words).then(() => logged('one')))
    await expect(on('upgrade', 'app', '--image', image('two'))).rejects.toThrow('copy the data over the network')
    await on('stop', 'app')
    await expect(on('start', ...words, '--volume', 'data:/data')).rejects.toThrow('cannot take a volume')
    await expect(on('start', ...words, '--restart', 'always')).rejects.toThrow('cannot start its command again')
    await on('start', ...words, '--env', 'WORD=!')
    await logged('one one!')
    expect(existsSync(join(machineDirectory(directoryOf('a/machines'), 'app'), 'disk-1.qcow2'))).toBe(false)
  })
})

describe.runIf(FIFTH_RELEASE !== '' && problem === undefined)('of 3.2.0', LONG, () => {
  const { define, image, logged, on, upgradeAfter } = hostOf(FIFTH_RELEASE)

  test('disks without names can get them', async () => {
    const withDisks = (...disks: readonly object[]): void => define('db', { memory: '32776KiB', disks })
    await upgradeAfter(async () => {
      withDisks({ size: '1MiB' }, { size: '2MiB' }, { size: '3MiB' })
      await on('start', '--machine', 'db')
      await on('end', 'db')
    })
    withDisks({ size: '1MiB' }, { size: '3MiB' })
    await expect(on('start', '--machine', 'db')).rejects.toThrow('could be any of them')
    withDisks({ size: '1MiB' }, { name: '2', size: '3MiB' })
    expect(await on('start', '--machine', 'db')).toContain('db runs on a')
  })

  test.runIf(canBoot)('the machine of an image takes commands after a new start, and keeps its volume in a new version', async () => {
    const options = ['--id', 'app', '--memory', '160MiB', '--disk', '256MiB', '--volume', 'data:/data:32MiB']
    await upgradeAfter(() => on('start', '--image', image('one'), ...options).then(() => logged('one')))
    await expect(on('exec', 'app', 'sh')).rejects.toThrow('needs a new start')
    await on('stop', 'app')
    await on('start', '--machine', 'app')
    await logged('one one')
    expect(await on('exec', 'app', 'sh', '-c', 'cat /data/boots')).toBe('one\none\n')
    await on('upgrade', 'app', '--image', image('two'), '--healthy-for', '1s')
    await logged('one one two')
  })
})

describe.runIf(SIXTH_RELEASE !== '' && problem === undefined)('of 3.3.0', LONG, () => {
  const { directoryOf, on, qemuOption, upgradeAfter } = hostOf(SIXTH_RELEASE)
  const stop = (name: string): Promise<string> => on('stop', name, '--timeout', '0s')

  function create(name: string, ...words: readonly string[]): Promise<string> {
    writeFileSync(directoryOf('os.raw'), Buffer.alloc(4096, 1))
    return on('start', '--machine', name, '--disk-image', directoryOf('os.raw'), '--memory', '32MiB', '--disk', '1MiB', ...words)
  }

  function data(word: string): string[] {
    writeFileSync(directoryOf('user-data'), word)
    return ['--cloud-init', directoryOf('user-data')]
  }

  test.runIf(canReadSeeds)("cloud-init's drive stays as it was made, or absent, and takes new data at the next start", async () => {
    const seedOf = (): Record<string, string> => readSeed(directoryOf('a'), 'db')
    await upgradeAfter(() => create('db', ...data('one')).then(() => create('bare')))
    const seed = seedOf()
    expect(seed).toMatchObject({ userData: 'one' })
    for (const name of ['db', 'bare']) {
      await stop(name)
      await create(name, ...(name === 'db' ? data('one') : []))
    }
    expect(existsSync(seedDriveOf(directoryOf('a'), 'bare'))).toBe(false)
    expect(await on('start', '--machine', 'db', ...data('two'))).toContain('new data for cloud-init')
    expect(seedOf()).toEqual(seed)
    await stop('db')
    await on('start', 'db')
    expect(seedOf()).toMatchObject({ userData: 'two' })
  })

  test.runIf(Number.parseInt(version, 10) >= 9)('a machine loses its 8 KiB of padding at its next start', async () => {
    await upgradeAfter(() => create('db'))
    expect(qemuOption('-m')).toBe('32776K')
    await stop('db')
    await on('start', 'db')
    expect(qemuOption('-m')).toBe('32768K')
  })
})
