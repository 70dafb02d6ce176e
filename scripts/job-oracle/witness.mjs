// Is loaded into each node of the oracle. It tells of the moves that really happen, apart from any job, and can plant a bug.
import { subscribe } from 'node:diagnostics_channel'
import { writeSync } from 'node:fs'
import { registerHooks } from 'node:module'

/** A node stands still for this long at each step, so that a fault can fall between a move and the record of its end. */
const HOLD_MS = Number(process.env['DWCP_JOB_HOLD_MS'])
/** @type {Record<string, [RegExp, string] | undefined>} */
const PLANTS = {
  // Each call is a new job, whatever its key.
  key: [/digestOf\(["']key["'], user, key\)/, 'digestOf(Math.random())'],
  // The target of a move denies that it has got the workload.
  outcome: [/if \(to === (void 0|undefined)\) return failed/, 'return failed'],
}

/** @param {string} event @param {unknown} told */
function tell(event, told) {
  const { from, node, to, workload } = Object(told)
  writeSync(3, `${JSON.stringify({ event, workload, from: from ?? node, to: to ?? node, atMs: Date.now() })}\n`)
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, HOLD_MS)
}

subscribe('tracing:dwcp:migration:start', (told) => tell('start', told))
subscribe('dwcp:arrival', (told) => tell('arrival', told))

const plant = PLANTS[process.env['DWCP_JOB_PLANT'] ?? '']
if (plant !== undefined)
  registerHooks({
    load(url, context, next) {
      const loaded = next(url, context)
      return url.includes('/packages/dwcp/dist/')
        ? {
            ...loaded,
            source: Buffer.from(Object(loaded).source)
              .toString()
              .replace(...plant),
          }
        : loaded
    },
  })
