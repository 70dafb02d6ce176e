// What the scripts that write archives share. Their argument is a checkout in which the release is built.
import { execFileSync, spawn } from 'node:child_process'
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join, resolve } from 'node:path'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { brotliCompressSync, constants } from 'node:zlib'

/** The nodes remember each other's addresses, and nothing listens on this host when the test runs. */
export const HOST = '127.20.94.3'
/** A guest in real mode. It prints the text in the second sector of its disk, and then appends and echoes what is typed. */
const NOTEBOOK = Buffer.from(
  [
    '31c0 8ed8 8ec0 8ed0 bc007c fb fc', //        segments and a stack
    'b80102 e82900 bf0080', //                    read the sector
    '8a05 84c0 7406 e82900 47 ebf4', //           print it up to the first zero
    'f4 bafd03 ec a801 74f7', //           idle:  sleep until a byte waits
    'b2f8 ec aa 50 b80103 e80600 58 e80e00', //   append it, write the sector, and echo it
    'ebe6', //                                    to idle
    'bb0080 b90200 ba8000 cd13 c3', //     disk:  the BIOS reads or writes the sector
    'baf803 ee c3', //                     print: one byte to the serial port
  ]
    .join('')
    .replaceAll(' ', ''),
  'hex',
)

export const checkout = resolve(process.argv[2] ?? '')
export const cwd = mkdtempSync(join(tmpdir(), 'dwcp-make-'))
const main = join(checkout, 'packages/cli/dist/main.js')
const options = { cwd, env: { ...process.env, XDG_STATE_HOME: join(cwd, 'state'), DWCP_KERNEL: join(cwd, 'kernel') }, encoding: 'utf8' }
const nodes = []
export const dwcp = (line, input) => execFileSync(process.execPath, [main, ...line.split(' ')], { ...options, input })
export const shell = (script) => execFileSync('sh', ['-c', script], { cwd, maxBuffer: 2 ** 30 })

/** Packs what `fill` has written. A machine that keeps the file `pid` counts as cut short, and starts again with its node. */
export async function makeArchive(commit, fill, { keepsPids = false } = {}) {
  try {
    await fill()
  } finally {
    await crash()
  }
  if (keepsPids) shell('for file in */machines/*/pid.killed; do mv $file $(dirname $file)/pid; done')
  // The POSIX format keeps the exact times, by which a node knows that nobody has written to an old copy.
  const tidy =
    'rm -rf kernel image state; find . \\( -name lock -o -name pid.killed -o -type s \\) -delete; find . -name "*.wal" -exec fallocate -d {} \\;'
  writeFileSync(
    join(import.meta.dirname, `data-${commit}.tar.br`),
    brotliCompressSync(shell(`${tidy}; tar -cS --format=posix --owner=0 --group=0 ./*`), {
      params: { [constants.BROTLI_PARAM_LGWIN]: 24 },
    }),
  )
  rmSync(cwd, { recursive: true })
}

/** Kills the nodes and their QEMUs, so their files are as a crash leaves them. */
export async function crash() {
  const running = nodes.splice(0).filter((node) => node.exitCode === null && node.signalCode === null)
  for (const node of running) node.kill('SIGKILL')
  await Promise.all(running.map((node) => once(node, 'exit')))
  shell('for file in */machines/*/pid; do [ ! -s $file ] || { kill -9 $(cat $file); mv $file $file.killed; }; done')
}

export function write(name, content) {
  mkdirSync(dirname(join(cwd, name)), { recursive: true })
  writeFileSync(join(cwd, name), content)
}

export async function start(id, port, more = '') {
  const who = more.includes('--identity') ? '' : `--plaintext --node-id ${id} `
  const words = `node --json ${who}--dir ${id} --listen ${HOST}:${port} ${more}`.trim().split(' ')
  const node = spawn(process.execPath, [main, ...words], { ...options, stdio: ['ignore', 'pipe', 'inherit'] })
  nodes.push(node)
  await once(createInterface(node.stdout), 'line')
  return node
}

/** Repeats a command until it succeeds and prints what is awaited. */
export async function until(line, awaited = /(?:)/) {
  let last
  for (const endMs = Date.now() + 90_000; Date.now() < endMs;) {
    try {
      last = dwcp(line)
      if (awaited.test(last)) return
    } catch (error) {
      last = error
    }
    await sleep(500)
  }
  throw new Error(`"${line}" did not print ${awaited}, but ${String(last)}`)
}

/** Types a line into a notebook. */
export async function type(machine, node, text) {
  dwcp(`console ${machine} --dir ${node}`, `${text}\n`)
  await until(`console ${machine} --history --dir ${node}`, new RegExp(`${text}\n`))
}

export function writeNotebookDisk(name) {
  const sector = Buffer.concat([NOTEBOOK], 1 << 20)
  sector.writeUInt16LE(0xaa55, 510)
  write(`${name}.raw`, sector)
  shell(`qemu-img convert -O qcow2 ${name}.raw ${name} && rm ${name}.raw`)
}

/** Debian's kernel would add 20 MB, so the notebook takes its place, with the header of a bzImage. It never unpacks the layer. */
export function writeNotebookKernel() {
  const kernel = Buffer.alloc(2048)
  kernel.writeUInt8(2, 0x1f1)
  kernel.write('eb7e48647253', 0x200, 'hex')
  NOTEBOOK.copy(kernel, 0x280)
  write('kernel/vmlinuz', kernel)
  for (const name of ['initrd', 'tools.tar']) write(`kernel/${name}`, Buffer.alloc(512))
}

/** Writes an image whose only layer is empty. */
export function writeImage(config) {
  const layer = Buffer.alloc(10_240)
  const rootfs = { diff_ids: [`sha256:${createHash('sha256').update(layer).digest('hex')}`] }
  write('image/layer.tar', layer)
  write('image/config', JSON.stringify({ os: 'linux', architecture: 'amd64', config, rootfs }))
  write('image/manifest.json', JSON.stringify([{ Config: 'config', Layers: ['layer.tar'] }]))
}
