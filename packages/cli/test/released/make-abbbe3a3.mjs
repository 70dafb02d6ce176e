// Writes data-abbbe3a3.tar.br for the tests released-abbbe3a3: node make-abbbe3a3.mjs CHECKOUT, where that commit is built.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { symlinkSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import {
  checkout,
  crash,
  cwd,
  dwcp,
  HOST,
  makeArchive,
  shell,
  start,
  type,
  until,
  write,
  writeImage,
  writeNotebookDisk,
} from './making.mjs'

/** The object `stuck` cannot be upgraded until it is freed. */
const stepsOf = (version) => `export default class Steps {
  static sleeps = true
  steps: string[] = []
  isStuck = false
  stick(isStuck: boolean) { this.isStuck = isStuck }
  list() { return this.steps }
  upgraded(former: Steps) {
    if (former.isStuck) throw new Error('it is stuck')
    this.steps = [...former.steps, '${version}']
  }
}
`
const SHOP = `import { env } from '@dwcp/core/program'
export default class Shop {
  items: string[] = []
  add(item: string) { this.items.push(item) }
  describe() { return [env.SHOP, ...this.items].join(' ') }
  isWell() { return env.SHOP !== 'closed' }
}
`
/** A shard cannot store these bytes in less room, but the archive can, since there are only four seeds. */
const FILES = `export default class Files {
  static sleeps = true
  files: Uint8Array[] = []
  put(seed: number) {
    let state = seed
    this.files.push(new Uint8Array(20_000).map(() => (state = (state * 48271) % 2147483647) >> 8))
  }
  list() { return this.files }
}
`
/** Each run adds its version to a file in the volume. The first run of the second version ends, and is restarted. */
const COMMAND = `trap 'exit 0' TERM; b=/dev/.dwcp/busybox
echo "run of $VERSION in $SHOP" >>/data/runs; $b sync; echo "$VERSION runs"
[ $VERSION = one ] || [ -e /data/ended ] || { : >/data/ended; $b sleep 20; exit 7; }
while :; do $b sleep 0.2; done`

const load = (name, entry = 'index') => import(join(checkout, 'packages', name, 'dist', `${entry}.js`))
const { startNode } = await load('dwcp')

await makeArchive('abbbe3a3', async () => {
  for (const part of [writeClasses, writeFullShard, writeDriverBackup, writeRecovery, writeIdentities, writeOffMachine, writeImageSpec]) {
    await part()
    await crash()
  }
})

/** The class `steps` has had two upgrades that one object has not passed. The settings of `shop` were rolled back. */
async function writeClasses() {
  await start('lab', 7410, '--group lab')
  write('steps.ts', stepsOf('one'))
  await until('start steps.ts --durable --dir lab')
  dwcp('call steps stick false --object free --dir lab')
  dwcp('call steps stick true --object stuck --dir lab')
  for (const version of ['two', 'three']) {
    write('steps.ts', stepsOf(version))
    dwcp('upgrade steps steps.ts --dir lab')
    await until('call steps list --object free --dir lab', new RegExp(version))
  }
  await until('objects steps --not-upgraded --dir lab', /stuck/)

  write('shop.ts', SHOP)
  const declare = (shop) =>
    write('shop.yaml', `{ kind: workload, name: shop, program: shop.ts, env: { SHOP: ${shop} }, health: { method: isWell } }`)
  declare('north')
  dwcp('apply shop.yaml --wait --dir lab')
  dwcp('call shop add tea --dir lab')
  declare('closed')
  dwcp('apply shop.yaml --dir lab')
  await until('specs --dir lab', /was rolled back/)
  await until('call shop describe --dir lab', /north tea/)
}

/** The log of a full shard has records of a kind that 3.1.0 lacks. The node's directory is copied before a checkpoint replaces them. */
async function writeFullShard() {
  write('files.ts', FILES)
  dwcp('build files.ts --output files.wasm')
  const node = await startNode({ id: 'full', dataDirectory: join(cwd, 'filling'), plaintext: true, wasm: { maxMemoryBytes: 6 << 20 } })
  let count = 0
  try {
    await node.run(shell('cat files.wasm; rm files.wasm'), { id: 'files', durable: true })
    await assert.rejects(async () => {
      for (; count < 1000; count++) await node.program('files', `user-${count}`).put(1 + (count % 4))
    }, /is full/)
    shell('cp -a filling full; cp -a filling/durable/wal wal; rm wal/lock')
  } finally {
    await node.close()
  }
  write('files.json', JSON.stringify({ count }))
  const wal = await (await load('acp')).openWal(join(cwd, 'wal'), { shortRecords: true })
  const { entries } = await wal.log(wal.logs()[0]).recover()
  assert(entries.some(({ data }) => (data[0] & 0x7f) === 11))
  await wal.close()
  shell('rm -r filling wal')
}

/** A backup of a durable workload whose driver is an application's. Its count is 3. */
async function writeDriverBackup() {
  const outfile = join(cwd, 'state', 'counter.mjs')
  const entryPoints = [join(checkout, 'packages/compliance/src/durable-counter.ts')]
  const esbuild = createRequire(join(checkout, 'packages/program/package.json'))('esbuild')
  await esbuild.build({
    entryPoints,
    outfile,
    bundle: true,
    format: 'esm',
    platform: 'node',
    target: 'node20',
    conditions: ['@dwcp/source'],
  })
  const drivers = [(await import(outfile)).createCounterDriver()]
  const node = await startNode({
    id: 'own',
    dataDirectory: join(cwd, 'state', 'own'),
    plaintext: true,
    group: { members: ['own'] },
    drivers,
  })
  const control = (await load('control')).startControl(node)
  try {
    await (await node.kv).put('colour', Buffer.from('red'))
    await node.run({ kind: 'counter' }, { id: 'w', durable: { failoverAfterMs: 4321 } })
    for (let count = 0; count < 3; count++) await node.request('w', new Uint8Array(1))
    await node.operations.call('backup.run', { to: join(cwd, 'driver-backups') })
  } finally {
    await control.close()
    await node.close()
  }
}

/** East has recovered the group without west and north, and only west has heard of that. The declared `store` was lost with north. */
async function writeRecovery() {
  const group = '--group east,west,north'
  await start('east', 7430, group)
  const lost = [await start('west', 7431, `${group} --join ${HOST}:7430`)]
  lost.push(await start('north', 7432, `${group} --join ${HOST}:7430 --labels place=north`))
  await until('fleet --check --dir east', /3 of 3 alive/)
  write('store.yaml', '{ kind: workload, name: store, program: shop.ts, env: { SHOP: far }, replicas: 0, nodeLabels: { place: north } }')
  dwcp('apply store.yaml --wait --dir east')
  dwcp('call store add coffee --dir east')
  dwcp('backup run --to backups --dir east')
  dwcp('call store add milk --dir east')
  dwcp('kv put colour blue --dir east')
  for (const node of lost) node.kill('SIGKILL')
  await until('cluster recover --yes --dir east')
  await until('cluster bury north --force --dir east')
  await until('specs --dir east', /lost/)
  await once(await start('west', 7431, `${group} --join ${HOST}:7430`), 'exit')
}

/** Keeps only what identities say about their group, since certificates expire. The invited node has joined, but never ran. */
async function writeIdentities() {
  dwcp('trust init --group --cluster plant --node-id first --identity first')
  const { token } = JSON.parse(dwcp('trust invite --group --node-id second --identity first --json'))
  await start('state/first', 7440, '--identity first')
  dwcp(`trust join ${token} ${HOST}:7440 --node-id second --identity second`)
  await crash()
  write('invited.json', JSON.stringify({ atMs: Date.now(), members: JSON.parse(dwcp('trust list --identity first --json')).members }))
  shell('find first second -mindepth 1 ! -name "group*" -delete')
}

/** The durable machine db is off. Its owner a and its replica b have equal copies, with checksums. */
async function writeOffMachine() {
  writeNotebookDisk('definitions/db.qcow2')
  const disks = [{ size: '1MiB', from: 'db.qcow2', cache: 'writeback', io: 'threads' }]
  write('definitions/db.json', JSON.stringify({ memory: '16392KiB', accelerator: 'tcg', cpu: 'qemu64', disks, args: ['-nic', 'none'] }))
  await start('a', 7420, '--group a,b,c --machines definitions')
  await start('b', 7421, `--group a,b,c --machines definitions --join ${HOST}:7420`)
  await start('c', 7422, `--group a,b,c --join ${HOST}:7420`)
  await until('fleet --dir a', /3 of 3 alive/)
  await until('start --machine db --durable --dir a')
  await until('ps --dir a', /db +running.*2\/2/)
  // The BIOS drops what is typed before the guest has booted.
  await sleep(10_000)
  await type('db', 'a', 'one')
  await type('db', 'a', 'two')
  dwcp('end db --dir a')
  await until('copies db --verify --dir a', /equal/)
  shell('ls a/machines/*/checksums.json b/machines/*/checksums.json')
}

/** The declared image `app` runs its second version, with a volume, and its command has been restarted once. */
async function writeImageSpec() {
  symlinkSync(await (await load('dwcp', 'machines')).buildKernel(), join(cwd, 'kernel'))
  await start('box', 7450, '--group box --machines definitions')
  await until('kv put colour green --dir box')
  const options =
    'memory: 160MiB, disk: 256MiB, cpu: x86-64-v2, volumes: ["data:/data:32MiB"], restart: always, durable: true, upgradePause: 0s'
  write('app.yaml', `{ kind: workload, name: app, image: ./image, env: { SHOP: west }, ${options} }`)
  for (const version of ['one', 'two']) {
    writeImage({ Cmd: ['/dev/.dwcp/busybox', 'sh', '-c', COMMAND], Env: [`VERSION=${version}`] })
    dwcp('apply app.yaml --dir box')
    await until('logs app --dir box', new RegExp(`${version} runs`))
  }
  await until('logs app --dir box', /has run for 10 s since its restart/)
  dwcp('apply app.yaml --wait --dir box')
  write('app.json', JSON.stringify(JSON.parse(dwcp('ps --json --dir box')).nodes[0].workloads[0].image))
  await crash()
  // Debian's kernel and tools would add 20 MB. So the roots keep only what precedes those, and the notebook boots in their place.
  shell(`qemu-img convert definitions/db.qcow2 state/notebook; cd box/machines/*/
    qemu-io -c 'write -s ${cwd}/state/notebook 0 446' -c 'discard 7M 249M' -d unmap disk-0.qcow2
    qemu-io -c 'discard 1M 255M' -d unmap disk-1.qcow2`)
}
