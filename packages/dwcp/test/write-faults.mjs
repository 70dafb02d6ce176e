// This is preloaded into the process of a node, and counts its writes through node:fs/promises. At a given write it kills the process,
// either before, in the middle of or after the write; or it lets that write and later ones fail, as on a disk that is full or broken.
import { readlinkSync } from 'node:fs'
import fs from 'node:fs/promises'
import { syncBuiltinESMExports } from 'node:module'

let done = 0
let dieAt = Number.POSITIVE_INFINITY
let dieHow = 'before'
let names = []
let failure
/** By open file: what was written and not yet synced. */
const unsynced = new WeakMap()

/** The folders whose writes count. */
const COUNTED = new RegExp(`/(${process.env['DWCP_TEST_WRITES'] ?? 'ownership|journal'})(/|$)`)

/** The handles by which the address book syncs its folder. */
const uncounted = new WeakSet()

const die = () => process.kill(process.pid, 'SIGKILL')

function counted(name, act, half) {
  return async function (...parameters) {
    // The shared state and the addresses of peers are written at moments that the network chooses.
    const path = this?.fd >= 0 ? readlinkSync(`/proc/self/fd/${this.fd}`) : String(parameters[0])
    if (!COUNTED.test(path) || path.includes('addresses.json') || uncounted.has(this)) return act.apply(this, parameters)
    const mine = ++done
    names.push(name)
    const isFailing = failure !== undefined && mine >= failure.at && mine < failure.at + failure.count
    // A full disk still lets files go.
    if (isFailing && !(name === 'rm' && failure.code === 'ENOSPC')) {
      // What fits in is written.
      if (name === 'write') await half.apply(this, parameters)
      if (name === 'datasync') await forget(this)
      throw Object.assign(new Error(`${failure.code}: ${name}`), { code: failure.code })
    }
    if (mine !== dieAt) return act.apply(this, parameters)
    if (dieHow === 'torn') await half?.apply(this, parameters)
    if (dieHow === 'after') await act.apply(this, parameters).catch(() => undefined)
    die()
  }
}

/** A kernel that could not write pages takes them for written, and may drop them: what the next one reads there is what the disk has. */
async function forget(file) {
  for (const { position, length } of unsynced.get(file) ?? []) await write.call(file, Buffer.alloc(length), 0, length, position)
  unsynced.delete(file)
}

const probe = await fs.open('/dev/null')
const handle = Object.getPrototypeOf(probe)
await probe.close()
const { write, datasync } = handle
const noted = async function (bytes, offset, length, position) {
  const written = await write.call(this, bytes, offset, length, position)
  unsynced.set(this, [...(unsynced.get(this) ?? []), { position, length }])
  return written
}
handle.write = counted('write', noted, function (bytes, offset, length, position) {
  return noted.call(this, bytes, offset, Math.floor(length / 2), position)
})
handle.datasync = counted('datasync', async function () {
  await datasync.call(this)
  unsynced.delete(this)
})
handle.sync = counted('sync', handle.sync)
for (const name of ['writeFile', 'rename', 'link', 'rm']) fs[name] = counted(name, fs[name])
// The address book opens its folder in the same turn in which its rename ends.
const { open, rename } = fs
let isBookRenamed = false
fs.rename = async (from, to) => {
  await rename(from, to)
  isBookRenamed = String(to).endsWith('addresses.json')
}
fs.open = async (...parameters) => {
  const isForBook = isBookRenamed
  isBookRenamed = false
  const file = await open(...parameters)
  if (isForBook) uncounted.add(file)
  return file
}
syncBuiltinESMExports()

globalThis.dwcpWrites = {
  /** The `at`-th write from now on is the last. */
  arm(at, how) {
    names = []
    done = 0
    dieAt = at
    dieHow = how
    failure = undefined
  },
  /** The `at`-th write from now on fails, and `count` in all. */
  fail(at, count, code) {
    this.arm(Number.POSITIVE_INFINITY, 'before')
    failure = { at, count, code }
  },
  done: () => names,
}
