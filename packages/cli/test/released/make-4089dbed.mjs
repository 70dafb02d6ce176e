// Writes data-4089dbed.tar.br for the test released-4089dbed: node make-4089dbed.mjs CHECKOUT, where that commit is built.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { checkout, crash, cwd, dwcp, HOST, makeArchive, shell, start, type, until, write, writeNotebookDisk } from './making.mjs'

/** Each migration notes itself in `steps`. The second fails for an object that is stuck. A digest covers the function `note` too. */
const MIGRATIONS = [1, 2, 3].map(
  (number) => `${number}: {
      up(fields) { ${number === 2 ? "if (fields.isStuck) throw new Error('it is stuck'); " : ''}note(fields, 'up ${number}') },
      down(fields) { note(fields, 'down ${number}') },
    },`,
)
const ledgerOf = (number) => `function note(fields, step: string) { fields.steps.push(step) }
export default class Ledger {
  static sleeps = true
  static migrations = {
    ${MIGRATIONS.slice(0, number).join('\n    ')}
  }
  steps: string[] = []
  isStuck = false
  begin(name: string) { this.steps.push(name); this.isStuck = name === 'stuck' }
  list() { return this.steps }
}
`
/** So many that the sweep cannot keep up with the upgrades. */
const NAMES = Array.from({ length: 150 }, (_, number) => `user-${number}`)

await makeArchive('4089dbed', writeAll, { keepsPids: true })

async function writeAll() {
  for (const part of [writeSleepers, writeSnapshots, writeDeclaredMachine]) {
    await part()
    await crash()
  }
}

/**
 * The objects of `ledger` were made at migration 1, and most have slept through 2 and 3. Those of `undone` have also slept through the way
 * back to 2. The node's directory is copied before its sweep reaches them. The two classes share the files of their modules.
 */
async function writeSleepers() {
  const { startNode } = await import(join(checkout, 'packages/dwcp/dist/index.js'))
  const build = (text) => {
    write('ledger.ts', text)
    dwcp('build ledger.ts --output ledger.wasm')
    return shell('cat ledger.wasm; rm ledger.wasm')
  }
  const changed = build(ledgerOf(3).replace("throw new Error('it is stuck')", 'fields.isStuck = false'))
  const [one, two, three] = [1, 2, 3].map((number) => build(ledgerOf(number)))
  const node = await startNode({ id: 'lab', dataDirectory: join(cwd, 'state', 'lab'), plaintext: true })
  try {
    const ids = ['ledger', 'undone']
    for (const id of ids) {
      await node.run(one, { id, durable: true, ...(id === 'ledger' && { shards: 2 }) })
      for (const name of [...NAMES, 'stuck']) await node.program(id, name).begin(name)
    }
    for (const module of [two, three]) for (const id of ids) await node.upgrade(id, module)
    await node.upgrade('undone', two)
    await node.program('ledger', 'stuck').list()
    const refusal = await node.upgrade('ledger', changed).then(() => '', String)
    const noted = { names: NAMES, replaces: /replaces: \[.*\]/.exec(refusal)[0] }
    shell('cp -a state/lab lab')
    for (const workload of ids) {
      let lines = ''
      await node.operations.call('objects.export', { workload }, { onEvent: ({ text }) => void (lines += text) })
      assert(lines.match(/"steps":\["user-\d+"\]/g)?.length > 20, lines)
    }
    write('ledger.json', JSON.stringify(noted))
  } finally {
    await node.close()
  }
}

/**
 * The machine `db` was made from a disk image, runs, and has a change for its next start. Its snapshots `three` and `four` build on the
 * deleted `two`, and that on `one`. `file` was stopped, its clone `twin` runs, and the stop of `halfway` was cut short.
 */
async function writeSnapshots() {
  writeNotebookDisk('definitions/notebook.qcow2')
  // The notebook prints this prompt when it has booted. The BIOS drops what is typed before that.
  shell('qemu-io -c "write -P 62 512 1" definitions/notebook.qcow2')
  const disks = [{ name: 'notes', size: '1MiB', from: 'notebook.qcow2' }]
  write('definitions/file.json', JSON.stringify({ memory: '16392KiB', accelerator: 'tcg', cpu: 'qemu64', disks, ports: ['0:80'] }))
  write('user-data', '#cloud-config\nlocale: made-up\n')
  const boots = (machine, text) => until(`console ${machine} --history --dir host`, new RegExp(`>${text}$`))
  const make = 'start --disk-image definitions/notebook.qcow2 --memory 32MiB --disk 1MiB --dir host'
  await start('host', 7410, '--machines definitions')

  dwcp(`${make} --machine db --data-disk logs:2MiB --port 0:22 --cloud-init user-data`)
  await boots('db', '')
  for (const name of ['one', 'two', 'three']) {
    await type('db', 'host', name)
    dwcp(`snapshot take db ${name} --description after-${name} --dir host`)
  }
  dwcp('snapshot restore db two --yes --dir host')
  await boots('db', 'one\ntwo\n')
  await type('db', 'host', 'four')
  dwcp('snapshot take db four --dir host')
  dwcp('snapshot delete db two --dir host')
  shell('ls host/machines/.snapshots/*/*.deleted')
  await type('db', 'host', 'five')
  dwcp('start --machine db --memory 48MiB --data-disk more:3MiB --dir host')

  dwcp('start --machine file --dir host')
  await boots('file', '')
  await type('file', 'host', 'original')
  dwcp('snapshot clone file twin --port 0:81 --dir host')
  await boots('twin', 'original\n')
  await type('twin', 'host', 'clone')
  dwcp('stop file --timeout 0s --dir host')

  dwcp(`${make} --machine halfway`)
  await boots('halfway', '')
  await type('halfway', 'host', 'last')
  // The notebook does not hear its power button, so this waits until the node is killed.
  execFile(process.execPath, [join(checkout, 'packages/cli/dist/main.js'), 'stop', 'halfway', '--dir', 'host'], { cwd }, () => undefined)
  await until('ps --dir host', /halfway +stopping/)
}

/** The declared machine `store` is durable, with its owner a and its replica b. No file defines it, and a change waits for its next start. */
async function writeDeclaredMachine() {
  const group = '--group a,b,c'
  await start('a', 7420, `${group} --machines definitions`)
  await start('b', 7421, `${group} --machines definitions --join ${HOST}:7420`)
  await start('c', 7422, `${group} --join ${HOST}:7420`)
  await until('fleet --check --dir a', /3 of 3 alive/)
  const options = 'disk: 1MiB, disks: ["logs:2MiB"], cloudInit: { userData: ./user-data }, durable: true'
  const declare = (memory) => {
    write('store.yaml', `{ kind: workload, name: store, diskImage: ./definitions/notebook.qcow2, memory: ${memory}, ${options} }`)
    dwcp('apply store.yaml --dir a')
  }
  declare('32MiB')
  await until('ps --dir a --dir b', /store +running.*2\/2/)
  if (!/store +running/.test(dwcp('ps --dir a'))) dwcp('migrate store --to a --exceed-downtime --dir b')
  await until('ps --dir a', /store +running.*2\/2/)
  await until('console store --history --dir a', />$/)
  await type('store', 'a', 'kept')
  declare('48MiB')
  await until('ps --dir a', /48 ?MiB/)
  shell(
    'for try in $(seq 100); do grep -qs \'"next"\' b/machines/*/lineage.json b/machines/.*/*/lineage.json && exit; sleep 0.2; done; exit 1',
  )
}
