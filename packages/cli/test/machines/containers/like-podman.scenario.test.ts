// Runs each image under Podman with runc and as a machine, and compares what its command finds. `npm run test:machines -- images` runs this.
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { promisify } from 'node:util'
import { type DwcpNode, startNode } from '@dwcp/core'
import { findKernel, machineDirectory, openImage } from '@dwcp/core/internal/machines'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { run } from '../../command-line.ts'
import { type ImageCase, imageCases } from './image-cases.ts'
import { writeLayout } from './layer-tar.ts'

const IS_ON = process.env['DWCP_PODMAN'] === '1'
const WAIT = { timeout: 600_000, interval: 250 }
/** Podman's own variables. */
const ADDED = /^env (container=podman|TERM=xterm)$/
/** What the guest and its tar say. */
const OWN = /^(dwcp|\S*tar): /
/** Podman's status when it cannot create a container. */
const REFUSED = 125

const { base, images } = IS_ON ? imageCases(findKernel().folder) : { base: [], images: { 'an image': {} } }

describe.skipIf(!IS_ON)('as under Podman', { timeout: 900_000 }, () => {
  let folder = ''
  let node: DwcpNode

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'dwcp-podman-'))
    mkdirSync(join(folder, 'definitions'))
    node = await startNode({
      id: 'a',
      dataDirectory: join(folder, 'a'),
      machines: join(folder, 'definitions'),
      plaintext: true,
      control: true,
    })
  })
  afterAll(async () => {
    for (const { id } of node.workloads()) await node.end(id).catch(() => undefined)
    await node.close()
    rmSync(folder, { recursive: true, force: true })
  })

  async function underPodman(name: string, { command = [], driver }: ImageCase): Promise<readonly string[]> {
    const store = join(folder, `${name}-podman`)
    const own =
      `--root ${store}/root --runroot ${store}/run --tmpdir ${store}/tmp --network-config-dir ${store}/net --storage-driver ${driver ?? 'overlay --storage-opt overlay.skip_mount_home=true'}
      --runtime runc --cgroup-manager cgroupfs --events-backend none`.split(/\s+/)
    // The container's cgroup lies within that of this process, and goes with the container.
    const options = `--rm --quiet --name ${name} --hostname ${name} --network none --passwd=false --http-proxy=false --ulimit host
      --cgroups no-conmon --cgroup-parent .`.split(/\s+/)
    const child = spawn('podman', [...own, 'run', ...options, `oci:${name}`, ...command], {
      cwd: folder,
      stdio: ['ignore', 'pipe', 'inherit'],
    })
    const closed = once(child, 'close')
    const lines = []
    for await (const line of createInterface(child.stdout)) {
      if (!ADDED.test(line)) lines.push(line)
      if (line === 'ready') await promisify(execFile)('podman', [...own, 'stop', '--time', '60', name])
    }
    const [status] = await closed
    return [...lines, status === REFUSED ? 'refused' : `status ${status}`]
  }

  async function underDwcp(name: string, { command }: ImageCase, onReady?: () => void): Promise<readonly string[]> {
    await node.run({ image: await openImage(join(folder, name)), ...(command && { command }) }, { id: name })
    let lines: string[] = []
    const read = async (): Promise<string> => {
      lines = []
      for await (const { level, text } of node.logs(name)) {
        const status = /^dwcp: the command has ended with the status (\d+)/.exec(text)?.[1]
        if (status !== undefined) lines.push(`status ${status}`)
        else if (level === 'error') lines.push('refused')
        else if (level === 'info' && !OWN.test(text)) lines.push(text)
      }
      return lines.at(-1) ?? ''
    }
    await expect.poll(read, WAIT).toMatch(/^(ready|refused|status \d+)$/)
    onReady?.()
    if (lines.at(-1) === 'ready') await run('stop', name, '--timeout', '60s', '--dir', join(folder, 'a'))
    await expect.poll(read, WAIT).toMatch(/^(refused|status \d+)$/)
    return lines
  }

  test('output costs QEMU a system call for each byte, and none is lost', async () => {
    // A log gives its last 1,000 lines.
    const numbers = Array.from({ length: 400 }, (_, index) => `${index + 1}`.padStart(500, '0'))
    writeLayout(join(folder, 'output'), { Cmd: ['sh', '-c', `printf '%0500d\\n' $(seq 400); exec probe`] }, [base])
    let writes = 0
    const lines = await underDwcp('output', {}, () => {
      const pid = readFileSync(join(machineDirectory(join(folder, 'a/machines'), 'output'), 'pid'), 'utf8').trim()
      writes = Number(/syscw: (\d+)/.exec(readFileSync(`/proc/${pid}/io`, 'utf8'))?.[1])
    })
    expect(lines.slice(0, numbers.length)).toEqual(numbers)
    const bytes = numbers.join('\r\n').length
    console.log(`QEMU has made ${writes} writes for its boot and ${bytes} bytes of output`)
    expect(writes).toBeGreaterThan(bytes)
  })

  test.each(Object.entries<ImageCase>(images).map(([title, image], index) => [title, image, `image-${index}`] as const))(
    '%s',
    async (_title, image, name) => {
      const { config = {}, end = 'signal 15', layers = [], only = { podman: [], dwcp: [] }, shows = [] } = image
      writeLayout(join(folder, name), 'Entrypoint' in config ? config : { Cmd: ['probe'], ...config }, [base, ...layers])
      const podman = await underPodman(name, image)
      const dwcp = await underDwcp(name, image)
      const beyond = (one: readonly string[], other: readonly string[]) => one.filter((line) => !other.includes(line)).toSorted()
      expect({ podman: beyond(podman, dwcp), dwcp: beyond(dwcp, podman) }).toEqual(only)
      expect(dwcp).toContain(end)
      for (const text of shows) expect(dwcp.join('\n')).toContain(text)
    },
  )
})
