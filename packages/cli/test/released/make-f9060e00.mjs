// Writes data-f9060e00.tar.br for released-f9060e00.scenario.test.ts: node make-f9060e00.mjs CHECKOUT, where that commit is built.
// The nodes and their QEMUs are killed, so their files are as a crash leaves them.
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
const HOST = '127.20.94.3'
const CART = `import { env, Feed, schedule } from '@dwcp/core/program'
export default class Cart {
  static sleeps = true
  items = new Map<string, Date>()
  added = new Feed<string>()
  add(item: string) {
    schedule(this, '_expire', { afterMs: 3e12, id: 'expiry' })
    this.items.set(item, new Date(1e12))
    this.added.push(item)
    console.log('added ' + item)
    return this.items.size
  }
  describe() {
    return [[...this.items.keys()], [...this.items.values()][0]?.getTime(), env.SHOP, env.PASSWORD, 'first build']
  }
  _expire() {}
}
`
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

const main = join(resolve(process.argv[2] ?? ''), 'packages/cli/dist/main.js')
const cwd = mkdtempSync(join(tmpdir(), 'dwcp-make-'))
const options = { cwd, env: { ...process.env, XDG_STATE_HOME: join(cwd, 'state'), DWCP_KERNEL: join(cwd, 'kernel') }, encoding: 'utf8' }
const nodes = []
const dwcp = (line, input) => execFileSync(process.execPath, [main, ...line.split(' ')], { ...options, input })
const shell = (script) => execFileSync('sh', ['-c', script], { cwd, maxBuffer: 2 ** 30 })

try {
  write('passphrase', 'a passphrase for the backups of a test\n')
  await writeClasses()
  await writeMachines()
} finally {
  for (const node of nodes) node.kill('SIGKILL')
  await Promise.all(nodes.map((node) => once(node, 'exit')))
  shell('for file in */machines/*/pid; do [ ! -s $file ] || kill -9 $(cat $file); done; true')
}
// The POSIX format keeps the exact times, by which a node knows that nobody has written to an old copy.
const tidy =
  'rm -rf kernel image state; find . \\( -name lock -o -name pid -o -type s \\) -delete; find . -name "*.wal" -exec fallocate -d {} \\;'
writeFileSync(
  join(import.meta.dirname, 'data-f9060e00.tar.br'),
  brotliCompressSync(shell(`${tidy}; tar -cS --format=posix --owner=0 --group=0 ./*`), {
    params: { [constants.BROTLI_PARAM_LGWIN]: 24 },
  }),
)
rmSync(cwd, { recursive: true })

function write(name, content) {
  mkdirSync(dirname(join(cwd, name)), { recursive: true })
  writeFileSync(join(cwd, name), content)
}

async function start(id, port, more = '') {
  const words = `node --json --plaintext --node-id ${id} --dir ${id} --listen ${HOST}:${port} ${more}`.trim().split(' ')
  const node = spawn(process.execPath, [main, ...words], { ...options, stdio: ['ignore', 'pipe', 'inherit'] })
  nodes.push(node)
  await once(createInterface(node.stdout), 'line')
}

/** Repeats a command until it succeeds and prints what is awaited. */
async function until(line, awaited = /(?:)/) {
  let last
  for (let left = 60; left > 0; left--) {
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

/** Lab is a group, which has its secrets in its store. Solo is none, and has them in files. */
async function writeClasses() {
  await start('lab', 7410, '--group lab')
  await until('kv put colour red --dir lab')
  write('cart.ts', CART)
  dwcp('secret set cart PASSWORD --dir lab', 'open-sesame')
  const apply = (shop) => {
    write('cart.yaml', `{ kind: workload, name: cart, program: cart.ts, env: { SHOP: ${shop} } }`)
    dwcp('apply cart.yaml --wait --dir lab')
  }
  const add = (object, item) => dwcp(`call cart add ${item} --object ${object} --dir lab`)
  apply('north')
  // More objects than a shard keeps awake.
  for (let number = 0; number < 40; number++) add(`cart-${number}`, `item-${number}`)
  dwcp('backup run --to backups --passphrase-file passphrase --dir lab')
  apply('south')
  add('cart-0', 'second')
  dwcp('backup run --to backups --passphrase-file passphrase --dir lab')
  add('cart-0', 'third')
  await until('logs cart --dir lab', /added third/)

  await start('solo', 7411)
  dwcp('secret set cart PASSWORD --dir solo', 'only-here')
}

/** The durable machine db runs on a, and b keeps its copy. The machine of the image has moved from a to b, and is off. */
async function writeMachines() {
  const sector = Buffer.concat([NOTEBOOK], 1 << 20)
  sector.writeUInt16LE(0xaa55, 510)
  write('definitions/db.raw', sector)
  shell('cd definitions && qemu-img convert -O qcow2 db.raw db.qcow2 && rm db.raw')
  const disks = [{ size: '1MiB', from: 'db.qcow2' }]
  write('definitions/db.json', JSON.stringify({ memory: '16392KiB', accelerator: 'tcg', cpu: 'qemu64', disks, args: ['-nic', 'none'] }))
  writeImage()

  await start('a', 7420, '--group a,b,c --machines definitions --mode internet')
  await start('b', 7421, `--group a,b,c --machines definitions --mode internet --join ${HOST}:7420`)
  await start('c', 7422, `--group a,b,c --join ${HOST}:7420`)
  await until('fleet --dir a', /3 of 3 alive/)
  const type = async (machine, node, text) => {
    dwcp(`console ${machine} --dir ${node}`, `${text}\n`)
    await until(`console ${machine} --history --dir ${node}`, new RegExp(`${text}\n`))
  }
  await until('start --machine db --durable --dir a')
  await until('ps --dir a', /db +running.*2\/2/)
  dwcp('start --image image --id app --memory 128MiB --disk 256MiB --port 0:80 --env SHOP=west --dir a')
  // The BIOS drops what is typed before the guest has booted.
  await sleep(10_000)
  await type('db', 'a', 'one')
  await type('app', 'a', 'here')
  dwcp('migrate app --to b --exceed-downtime --dir a')
  await type('app', 'b', 'there')
  dwcp('end app --dir b')
  dwcp('backup run --to machine-backups --dir a')
  await type('db', 'a', 'two')
  dwcp('backup run --to machine-backups --dir a')
  await type('db', 'a', 'three')
  // A write that no answer waits for reaches the keeper a moment later.
  await sleep(3000)
}

/** Debian's kernel would add 20 MB, so the notebook takes its place, with the header of a bzImage. It never unpacks the layer. */
function writeImage() {
  const kernel = Buffer.alloc(2048)
  kernel.writeUInt8(2, 0x1f1)
  kernel.write('eb7e48647253', 0x200, 'hex')
  NOTEBOOK.copy(kernel, 0x280)
  write('kernel/vmlinuz', kernel)
  for (const name of ['initrd', 'tools.tar']) write(`kernel/${name}`, Buffer.alloc(512))
  const layer = Buffer.alloc(10_240)
  const rootfs = { diff_ids: [`sha256:${createHash('sha256').update(layer).digest('hex')}`] }
  write('image/layer.tar', layer)
  write('image/config', JSON.stringify({ os: 'linux', architecture: 'amd64', config: { Cmd: ['app'] }, rootfs }))
  write('image/manifest.json', JSON.stringify([{ Config: 'config', Layers: ['layer.tar'] }]))
}
