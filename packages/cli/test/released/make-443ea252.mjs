// Writes data-443ea252.tar.br for released-443ea252.scenario.test.ts: node make-443ea252.mjs CHECKOUT, where that commit is built.
// The nodes are killed, so their logs are as a crash leaves them.
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { brotliCompressSync, constants } from 'node:zlib'

/** The nodes remember each other's addresses, and nothing listens on this host when the test runs. */
const HOST = '127.20.94.2'
const ROOM = `import { Feed } from '@dwcp/core/program'
export class Member {
  constructor(public name: string) {}
}
export default class Room {
  members = new Map<string, Member>()
  said = new Feed<string>()
  home = new URL('https://chat.example/rooms?page=2')
  headers = new Headers({ accept: 'text/plain' })
  since = new Date(1e12)
  #secret = 0
  say(name: string, text: string) {
    this.members.set(name, new Member(name))
    this.said.push(name + ': ' + text)
    return ++this.#secret
  }
  describe() {
    return [[...this.members.keys()], this.home.href, this.headers.get('accept'), this.since.getTime(), this.#secret]
  }
}
`
const main = join(resolve(process.argv[2] ?? ''), 'packages/cli/dist/main.js')
const cwd = mkdtempSync(join(tmpdir(), 'dwcp-make-'))
const options = { cwd, env: { ...process.env, XDG_STATE_HOME: join(cwd, 'state') }, encoding: 'utf8' }
const nodes = []
const dwcp = (line, input) => execFileSync(process.execPath, [main, ...line.split(' ')], { ...options, input })

try {
  await writeClusters()
  await writeMachines()
} finally {
  for (const node of nodes) node.kill('SIGKILL')
  await Promise.all(nodes.map((node) => once(node, 'exit')))
}
const tidy = 'rm -r id-*; find . \\( -name lock -o -type s \\) -delete; find . -type f -exec fallocate -d {} \\;'
const tar = execFileSync('sh', ['-c', `${tidy}; tar -cS --owner=0 --group=0 ./*`], { cwd, maxBuffer: 2 ** 30 })
writeFileSync(
  join(import.meta.dirname, 'data-443ea252.tar.br'),
  brotliCompressSync(tar, { params: { [constants.BROTLI_PARAM_LGWIN]: 24 } }),
)
rmSync(cwd, { recursive: true })

async function start(line) {
  const node = spawn(process.execPath, [main, 'node', '--json', ...line.split(' ')], { ...options, stdio: ['ignore', 'pipe', 'inherit'] })
  nodes.push(node)
  await once(createInterface(node.stdout), 'line')
}

/** Repeats a command while the nodes find each other. */
async function retry(line, input) {
  for (let left = 30; left > 0; left--) {
    try {
      return dwcp(line, input)
    } catch {
      await sleep(1000)
    }
  }
  return dwcp(line, input)
}

async function writeClusters() {
  for (const [at, name] of ['lab', 'paris'].entries()) {
    dwcp(`trust init --cluster ${name} --node-id ${name} --identity id-${name}`)
    await start(`--identity id-${name} --dir ${name} --group ${name} --listen ${HOST}:741${at} --federation ${HOST}:742${at}`)
  }
  for (const [name, other] of [
    ['lab', 'paris'],
    ['paris', 'lab'],
  ])
    await retry(`apply - --dir ${name}`, `${await retry(`peer card --dir ${other}`)}quota: { workloads: 9 }\n`)
  writeFileSync(join(cwd, 'room.ts'), ROOM)
  const specs = [
    '{ kind: workload, name: room, program: room.ts, shards: 2 }',
    '{ kind: workload, name: cart, program: kv }',
    '{ kind: tenant, name: shop, quota: { workloads: 3 } }',
  ]
  writeFileSync(join(cwd, 'specs.yaml'), specs.join('\n---\n'))
  dwcp('apply specs.yaml --wait --dir lab')
  const say = (object, words) => dwcp(`call room say ${words} --object ${object} --dir lab --identity id-lab`)
  for (const object of ['red', 'green', 'blue', 'white']) say(object, `ann ${object}`)
  dwcp('kv put colour red --dir lab')
  writeFileSync(join(cwd, 'token.json'), dwcp('token create --name pipeline --role deployer --json --dir lab'))
  await retry('migrate cart --to cluster:paris --dir lab')
  dwcp('backup run --to backups --dir lab')
  say('red', 'bob second')
  dwcp('backup run --to backups --dir lab')
  say('red', 'eve third')
  writeFileSync(join(cwd, 'audit.json'), dwcp('audit verify --json --dir lab'))
}

/** East is left with an old copy, and west with the newest disk. */
async function writeMachines() {
  mkdirSync(join(cwd, 'machines'))
  execFileSync(
    'sh',
    ['-c', 'qemu-img create -q -f qcow2 machines/vm.qcow2 8M && qemu-io -c "write -P 0x5a 0 64k" machines/vm.qcow2'],
    options,
  )
  const definition = { memory: '16392KiB', accelerator: 'tcg', disks: [{ size: '8MiB', from: 'vm.qcow2' }], args: ['-nic', 'none'] }
  writeFileSync(join(cwd, 'machines', 'vm.json'), JSON.stringify(definition))
  await start(`--node-id east --dir east --machines machines --plaintext --listen ${HOST}:7430`)
  await start(`--node-id west --dir west --machines machines --plaintext --listen ${HOST}:7431 --join ${HOST}:7430`)
  dwcp('start --machine vm --dir east')
  await retry(`migrate vm --to ${HOST}:7431 --downtime 10s --dir east`)
  dwcp('end vm --dir west')
  rmSync(join(cwd, 'machines', 'vm.qcow2'))
}
