// The unit that `dwcp service` writes, under the real systemd.
import { inspectHost } from '@dwcp/core/machines'
import { politeArgs, politeFirmware } from '@dwcp/sim'
import { expect, type TestContext, test } from 'vitest'
import { bootSystemdHost, WAIT, whyNoMemoryLimits, whyNoSystemd } from './systemd-host.ts'

const LONG = { timeout: 1_800_000 }
const problem = whyNoSystemd() ?? (await inspectHost()).problem

/** A guest that writes to one page after the other. */
function hungryFirmware(): Buffer {
  const code = [
    'fa 2e0f01168000 0f20c0 0c01 0f22c0 bb0800 8edb 24fe 0f22c0', // real mode, with all memory as the data segment
    '66bb00001000 678803 6681c300100000 ebf4', // ebx = 1 MiB; next: [ebx] = al; ebx += 4096; to next
  ]
  const rom = Buffer.alloc(65536)
  rom.write(code.join('').replaceAll(' ', ''), 'hex')
  rom.write('0f0090000f00', 0x80, 'hex')
  rom.write('ffff00000093cf00', 0x98, 'hex')
  rom.write('e90d00', 0xfff0, 'hex')
  return rom
}

/** Boots a host, and installs the service. Each machine notes a B when it boots and an S when it shuts down. */
async function openService({ skip }: TestContext, whyNot: string | undefined) {
  if (whyNot !== undefined) skip(whyNot)
  const { reboot, type } = await bootSystemdHost()
  await type('mkdir -pm 777 /srv/guests; cat > /srv/guests/polite', politeFirmware())
  const installed = await type('dwcp service --new-cluster lab --node-id east --listen 127.0.0.1:7400 --machines /srv/guests')
  expect(installed).toContain("east runs as the service dwcp; the group's voters are east")
  const dwcp = (words: string): Promise<string> => type(`HOME=~dwcp setpriv --reuid dwcp --regid dwcp --clear-groups dwcp ${words}`)
  const lifeOf = (name: string): Promise<string> => type(`cat /srv/guests/${name}.log`)
  return {
    type,
    dwcp,
    reboot,
    lifeOf,
    show: (property: string): Promise<string> => type(`systemctl show --value --property ${property} dwcp`),
    qemus: (): Promise<string> => type('pgrep qemu-system | xargs'),
    async start(name: string, flags = ''): Promise<void> {
      const args = ['-nodefaults', '-bios', 'polite', ...politeArgs(`${name}.log`)]
      await type(`cat > /srv/guests/${name}.json`, JSON.stringify({ memory: '16MiB', accelerator: 'tcg', disks: [{ size: '1MiB' }], args }))
      await dwcp(`start --machine ${name} ${flags}`)
      await expect.poll(() => lifeOf(name), WAIT).toBe('B')
    },
  }
}

test('machines outlive a restart of the node, shut down with their host, and start at its boot', LONG, async (context) => {
  const { dwcp, lifeOf, qemus, reboot, show, start, type } = await openService(context, problem)
  const lives = (): Promise<string[]> => Promise.all(['plain', 'durable', 'stopped'].map(lifeOf))
  const untilWell = (): Promise<void> =>
    expect.poll(() => dwcp('ps --check').catch(String), { ...WAIT, interval: 2000 }).toMatch(/^(?=[^]*plain +running)[^]*durable +running/)
  expect([await show('OOMPolicy'), await show('TasksMax')]).toEqual(['continue', 'infinity'])
  await start('plain')
  await start('durable', '--durable')
  await start('stopped')
  await dwcp('stop stopped')
  const node = await show('MainPID')
  const guests = await qemus()
  expect(guests).toMatch(/^\d+ \d+$/)

  await type('systemctl restart dwcp')
  await untilWell()
  expect(await show('MainPID')).not.toBe(node)
  await type('systemctl stop dwcp')
  expect([await show('Result'), await qemus(), await lives()]).toEqual(['success', guests, ['B', 'B', 'BS']])
  await type('systemctl start dwcp')
  await untilWell()

  await reboot()
  const log = await type('journalctl --boot -1 --unit dwcp --output cat')
  for (const line of ['✓ plain has shut down', '✓ durable has shut down']) expect(log).toContain(line)
  await untilWell()
  await expect.poll(lives, WAIT).toEqual(['BSB', 'BSB', 'BS'])
})

test('a QEMU that runs out of memory takes neither the node nor another machine with it', LONG, async (context) => {
  const { dwcp, lifeOf, qemus, show, start, type } = await openService(context, problem ?? whyNoMemoryLimits())
  await start('small')
  const node = await show('MainPID')
  const small = await qemus()
  await type('systemctl set-property --runtime dwcp MemorySwapMax=0 MemoryMax=400M')
  await type('cat > /srv/guests/hungry', hungryFirmware())
  await type(
    'cat > /srv/guests/large.json',
    JSON.stringify({ memory: '1GiB', accelerator: 'tcg', args: ['-nodefaults', '-bios', 'hungry'] }),
  )
  // It may be killed before the command has its answer.
  await dwcp('start --machine large').catch(String)

  await expect.poll(() => type('journalctl --unit dwcp --output cat'), WAIT).toContain('killed by the OOM killer')
  expect(await dwcp('ps')).toMatch(/small +running/)
  expect([await show('ActiveState'), await show('MainPID'), await lifeOf('small')]).toEqual(['active', node, 'B'])
  expect((await qemus()).split(' ')).toContain(small)
})
