// Packs guest.c as an image, asks it, and judges its answers.
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { mkdirSync, readdirSync, readFileSync, readlinkSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'

export const GUEST_PORT = 7000
/** Each wait may take this long by the clock of the host. */
const WAIT_MS = 600_000
const ANSWER_MS = 60_000
/** QEMU's real-time clock is up to 1 s behind its host, and the guest follows it within 0.3 s. */
const CLOCK_MS = 1_500
/** The guest has looked at that clock ten times by then. */
const CATCH_UP_MS = 20_000
/** The clocks are read until half a round trip is this short, or this often. */
const GOOD_ERROR_MS = 30
const MAX_QUESTIONS = 20

/** @param {string} words */
export const say = (words) => console.log(`test:kvm: ${words}`)

/** Repeats `check` until it no longer throws. @template Result @param {() => Result | Promise<Result>} check */
export async function eventually(check, limitMs = WAIT_MS) {
  const endMs = performance.now() + limitMs
  // Bounded by `limitMs`.
  for (;;) {
    try {
      return await check()
    } catch (error) {
      if (performance.now() > endMs) throw error
      await sleep(1_000)
    }
  }
}

/** Writes an OCI layout. @param {string} path @param {string} files - The folder with the program. */
export function writeImage(path, files) {
  mkdirSync(join(path, 'blobs/sha256'), { recursive: true })
  /** @param {string | Buffer} bytes */
  const add = (bytes) => {
    const hex = createHash('sha256').update(bytes).digest('hex')
    writeFileSync(join(path, 'blobs/sha256', hex), bytes)
    return { digest: `sha256:${hex}` }
  }
  const layer = add(execFileSync('tar', ['-cC', files, 'guest'], { maxBuffer: 16 << 20 }))
  const config = { os: 'linux', architecture: 'amd64', config: { Cmd: ['/guest'] }, rootfs: { diff_ids: [layer.digest] } }
  const manifest = add(JSON.stringify({ config: add(JSON.stringify(config)), layers: [layer] }))
  writeFileSync(join(path, 'index.json'), JSON.stringify({ manifests: [manifest] }))
}

/** @param {number} port @param {'s' | 'b' | 'i' | 't'} letter */
export async function ask(port, letter) {
  const socket = connect({ host: '127.0.0.1', port, signal: AbortSignal.timeout(ANSWER_MS) })
  socket.write(letter)
  return JSON.parse(await text(socket))
}

/** How far the guest's two clocks are behind the host's, by the quickest of some questions. @param {number} port */
export async function readClocks(port) {
  let best = { errorMs: Number.POSITIVE_INFINITY, realMs: 0, monotonicMs: 0 }
  for (let question = 0; question < MAX_QUESTIONS && best.errorMs > GOOD_ERROR_MS; question++) {
    if (question > 0) await sleep(100)
    const askedMs = performance.now()
    const { realMs, monotonicMs } = await ask(port, 't')
    const errorMs = (performance.now() - askedMs) / 2
    if (errorMs < best.errorMs) best = { errorMs, realMs: Date.now() - errorMs - realMs, monotonicMs: askedMs + errorMs - monotonicMs }
  }
  return best
}

/**
 * Waits for the guest, and requires that it runs under KVM, that each page and block is right, and that it has its host's time.
 *
 * @param {string} when
 * @param {number} port
 * @param {string} directory - That of the machine on the node which must run it.
 * @returns {Promise<{ foundBlocks: number, pages: number, blocks: number, hasAvx2: number }>}
 */
export async function checkGuest(when, port, directory) {
  const state = await eventually(() => ask(port, 's'))
  assert.equal(state.hypervisor, 'KVMKVMKVM')
  const descriptors = `/proc/${readFileSync(join(directory, 'pid'), 'utf8').trim()}/fd`
  await eventually(
    () =>
      assert.match(
        readdirSync(descriptors)
          .map((name) => readlinkSync(join(descriptors, name)))
          .join(),
        /kvm-vcpu/,
      ),
    5_000,
  )
  assert.deepEqual([state.wrongPages, state.wrongBlocks], [0, 0], `wrong pages and blocks ${when}`)
  const behindMs = await eventually(async () => {
    const { errorMs, realMs } = await readClocks(port)
    assert.ok(Math.abs(realMs) + errorMs < CLOCK_MS, `the guest is ${realMs} ± ${errorMs} ms behind its host ${when}`)
    return Math.round(realMs)
  }, CATCH_UP_MS)
  say(`${when}: under KVM, right after ${state.pages} pages and ${state.blocks} blocks, and ${behindMs} ms behind its host`)
  return state
}
