// Writes data-b400e2ce.tar.br for the test released-b400e2ce: node make-b400e2ce.mjs CHECKOUT, where that commit is built.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { checkout, crash, cwd, dwcp, HOST, makeArchive, shell, start, type, until, write, writeNotebookDisk } from './making.mjs'

const migration = (number, up, more = '') =>
  `${number}: { up(fields) { fields.steps.push('${up} ${number}') }, down(fields) { fields.steps.push('down ${number}') }, ${more} },`
const ledgerOf = (migrations, fields = '') => `export default class Ledger {
  static sleeps = true
  static migrations = { ${migrations.join(' ')} }
  steps: string[] = []
  ${fields}
  begin(name: string) { this.steps.push(name) }
  look() { return { ...this } }
}
`
/** So many that the sweep cannot keep up with the upgrades. */
const NAMES = Array.from({ length: 60 }, (_, number) => `user-${number}`)
const TILL = `import { env } from '@dwcp/core/program'
export default class Till {
  private cents = 0
  sell() { return this.credit(250) }
  describe() { return [this.cents, env.PIN, 'first build'] }
  private credit(cents: number) { return (this.cents += cents) }
}
`

await makeArchive('b400e2ce', writeAll, { keepsPids: true })

async function writeAll() {
  write('passphrase', 'a passphrase for the backups of a test\n')
  for (const part of [writeSleepers, writeTenants, writeMachines]) {
    await part()
    await crash()
  }
}

/**
 * Most objects of `ledger` have slept through four releases: one that adds the field `plan`, one with a faulty migration, its correction
 * with another initial value, and the way down. ledger.json has what the release then makes of each object.
 */
async function writeSleepers() {
  const { startNode } = await import(join(checkout, 'packages/dwcp/dist/index.js'))
  const node = await startNode({ id: 'lab', dataDirectory: join(cwd, 'state', 'lab'), plaintext: true })
  const build = (...parts) => {
    write('ledger.ts', ledgerOf(...parts))
    dwcp('build ledger.ts --output ledger.wasm')
    return shell('cat ledger.wasm; rm ledger.wasm')
  }
  try {
    const one = migration(1, 'up')
    const first = build([])
    const faulty = build([one, migration(2, 'faulty')], "plan = 'trial'")
    const [, { digest }] = JSON.parse(Buffer.from(WebAssembly.Module.customSections(new WebAssembly.Module(faulty), 'dwcp.migrations')[0]))
    const corrected = build([one, migration(2, 'up', `replaces: ['${digest}']`)], "plan = 'full'")
    const releases = [build([one], "plan = 'basic'"), faulty, corrected, build([one], "plan = 'last'")]
    await node.run(first, { id: 'ledger', durable: true })
    for (const name of NAMES) await node.program('ledger', name).begin(name)
    for (const module of releases) await node.upgrade('ledger', module)
    shell('cp -a state/lab lab')
    let lines = ''
    await node.operations.call('objects.export', { workload: 'ledger' }, { onEvent: ({ text }) => void (lines += text) })
    assert(lines.match(/"steps":\["user-\d+"\]/g)?.length > 20, lines)
    const objects = []
    for (const name of NAMES) objects.push(await node.program('ledger', name).look())
    write('ledger.json', JSON.stringify(objects))
  } finally {
    await node.close()
  }
}

/** The group `office` has the tenant `shop` with its class, its secret and its tokens, and had the tenant `gone`. Both backups lack the last sale. */
async function writeTenants() {
  const office = (line, input) => dwcp(`${line} --dir office`, input).trim()
  dwcp('trust init --identity identities/office --cluster office --node-id office')
  await start('office', 7410, '--identity identities/office --group office')
  await until('kv put colour red --dir office')
  write('tenants.yaml', '{ kind: tenant, name: shop, quota: { workloads: 3 } }\n---\n{ kind: tenant, name: gone }')
  office('apply tenants.yaml')
  office('kv put shop/hours 9-17')
  office('delete gone --kind tenant --yes')
  office('secret set shop/till PIN', 'open-sesame')
  write('till.ts', TILL)
  write('till.yaml', '{ kind: workload, name: shop/till, program: till.ts }')
  office('apply till.yaml --wait')
  const token = (name, more) => office(`token create --name ${name} ${more}`)
  const tokens = {
    admin: token('admin', '--role admin'),
    shop: token('shop', '--role caller --tenant shop'),
    revoked: token('revoked', '--role admin'),
  }
  office('token revoke revoked')
  write('tokens.json', JSON.stringify(tokens))
  for (const _ of ['whole', 'changes']) {
    office('call shop/till sell')
    office('backup run --to backups --passphrase-file passphrase')
  }
  office('cluster backup store.backup')
  office('call shop/till sell')
  office('kv put colour blue')
}

/**
 * The definition of the durable machine `db` names no network. It runs on a, and b has its replica. The machine `cloud` on b has a
 * snapshot, and new data for cloud-init that waits for its next start.
 */
async function writeMachines() {
  writeNotebookDisk('definitions/notebook.qcow2')
  // The notebook prints this prompt when it has booted. The BIOS drops what is typed before that.
  shell('qemu-io -c "write -P 62 512 1" definitions/notebook.qcow2')
  const disks = [{ size: '1MiB', from: 'notebook.qcow2' }]
  write('definitions/db.json', JSON.stringify({ memory: '16392KiB', accelerator: 'tcg', cpu: 'qemu64', disks }))
  const booted = (machine, node) => until(`console ${machine} --history --dir ${node}`, />$/)
  const data = (locale) => {
    write('user-data', `#cloud-config\nlocale: ${locale}\n`)
    return '--cloud-init user-data --dir b'
  }
  await start('a', 7420, '--group a,b --machines definitions')
  await start('b', 7421, `--group a,b --machines definitions --join ${HOST}:7420`)
  await until('fleet --check --dir a', /2 of 2 alive/)
  dwcp('start --machine db --durable --replicas 1 --on a --dir a')
  dwcp(`start --machine cloud --disk-image definitions/notebook.qcow2 --memory 32MiB --disk 1MiB --on b ${data('first')}`)
  await until('ps --dir a', /db +running.*2\/2/)
  for (const [machine, node] of Object.entries({ db: 'a', cloud: 'b' })) {
    await booted(machine, node)
    await type(machine, node, 'one')
  }
  dwcp('snapshot take cloud early --dir b')
  dwcp('backup run --to machine-backups --dir a')
  await type('db', 'a', 'two')
  await type('cloud', 'b', 'two')
  assert.match(dwcp(`start --machine cloud ${data('second')}`), /new data for cloud-init/)
  await until('copies db --verify --dir a', /b +replica .*healthy/)
}
