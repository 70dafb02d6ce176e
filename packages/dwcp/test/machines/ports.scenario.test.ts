import { once } from 'node:events'
import { readFile, writeFile } from 'node:fs/promises'
import { type AddressInfo, createServer } from 'node:net'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import type { Health } from '../../src/internal.ts'
import { host, openSite } from './tiny-machines.ts'

const SOON = { timeout: 30_000 }

test.skipIf(host.problem !== undefined)(
  'a port that is in use refuses a start, and another door waits for it',
  { timeout: 120_000 },
  async () => {
    const other = createServer()
    onTestFinished(() => void other.close())
    await once(other.listen(0, '127.0.0.1'), 'listening')
    const { port } = other.address() as AddressInfo
    const a = await openSite('a', { definition: { ports: ['0:80'] } })
    const b = await openSite('b', { definition: { ports: [`${port}:80`] }, node: { join: [a.node.address] } })
    await expect(b.run()).rejects.toMatchObject({
      code: 'ERR_MACHINE_HOST',
      message: expect.stringContaining(`127.0.0.1:${port} is in use`),
    })

    await a.run()
    await expect.poll(() => b.node.publishedPorts()[0]?.ports, SOON).toMatchObject([{ port, problem: `127.0.0.1:${port} is in use` }])
    const problems = async () => ((await a.node.operations.call('fleet')) as Health).problems
    expect(await problems()).toEqual([])
    other.close()
    await expect.poll(() => b.node.publishedPorts()[0]?.ports, SOON).toEqual([{ host: '127.0.0.1', port, guestPort: 80 }])

    // A second machine of the same definition is told to get one of its own.
    const end = () => a.node.operations.call('end', { workload: 'copy' }).catch(() => undefined)
    onTestFinished(async () => void (await end()))
    await expect(b.node.run({ machine: 'vm' }, { id: 'copy' })).rejects.toThrow(/is in use by the machine vm: .*--machine NAME --id copy/)
    const definition = { ...JSON.parse(await readFile(join(a.definitions, 'vm.json'), 'utf8')), args: ['-nodefaults', '-bios', 'rom'] }
    await writeFile(join(a.definitions, 'web.json'), JSON.stringify(definition))
    await writeFile(join(b.definitions, 'web.json'), JSON.stringify({ ...definition, ports: [`${port}:23`] }))
    await a.node.run({ machine: 'web' }, { id: 'copy' })
    const message = expect.stringContaining(`127.0.0.1:${port} is in use by the machine vm`)
    await expect.poll(problems, SOON).toMatchObject([{ kind: 'door', node: 'b', workload: 'copy', message }])
    await end()
    await expect.poll(problems, SOON).toEqual([])
  },
)
