// Writes data-f9060e00.tar.br for released-f9060e00.scenario.test.ts: node make-f9060e00.mjs CHECKOUT, where that commit is built.
import { setTimeout as sleep } from 'node:timers/promises'
import { dwcp, HOST, makeArchive, start, type, until, write, writeImage, writeNotebookDisk, writeNotebookKernel } from './making.mjs'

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

await makeArchive('f9060e00', async () => {
  write('passphrase', 'a passphrase for the backups of a test\n')
  await writeClasses()
  await writeMachines()
})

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
  writeNotebookDisk('definitions/db.qcow2')
  const disks = [{ size: '1MiB', from: 'db.qcow2' }]
  write('definitions/db.json', JSON.stringify({ memory: '16392KiB', accelerator: 'tcg', cpu: 'qemu64', disks, args: ['-nic', 'none'] }))
  writeNotebookKernel()
  writeImage({ Cmd: ['app'] })

  await start('a', 7420, '--group a,b,c --machines definitions --mode internet')
  await start('b', 7421, `--group a,b,c --machines definitions --mode internet --join ${HOST}:7420`)
  await start('c', 7422, `--group a,b,c --join ${HOST}:7420`)
  await until('fleet --dir a', /3 of 3 alive/)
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
