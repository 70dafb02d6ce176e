// Runs a built program in this thread, with a clock that the test sets. It has no log, so it cannot go on after a trap.

import { randomFillSync } from 'node:crypto'
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { cryptoFunction } from '@dwcp/base'
import type { UpgradeReport } from '@dwcp/interface'
import { type BuildOptions, buildProgram } from '../src/index.ts'
import { decodeResult, encodeCall } from '../src/internal-wire.ts'
import { decodeLogLine } from '../src/messages/env.ts'

interface Exports {
  readonly memory: { readonly buffer: ArrayBuffer }
  init(): void
  step(budget: number): number
  busy(): number
  leave(): void
  enter(): void
}

declare const WebAssembly: {
  Module: new (bytes: Uint8Array) => object
  Instance: new (module: object, imports: object) => { exports: Exports }
}

const compiled = new WeakMap<Uint8Array, object>()

export const buildClass = (name: string, options?: BuildOptions): Promise<Uint8Array> =>
  buildProgram(new URL(`classes/${name}.ts`, import.meta.url), options)

/** Builds `main.ts` in a folder of its own, far from any node_modules. */
export async function buildText(text: string | Uint8Array, others: Readonly<Record<string, string>> = {}): Promise<Uint8Array> {
  const folder = await mkdtemp(join(tmpdir(), 'dwcp program '))
  try {
    for (const [name, content] of Object.entries({ ...others, 'main.ts': text })) {
      await mkdir(dirname(join(folder, name)), { recursive: true })
      await writeFile(join(folder, name), content)
    }
    return await buildProgram(join(folder, 'main.ts'), { maxSteps: 1_000_000 })
  } finally {
    await rm(folder, { recursive: true })
  }
}

export class Host {
  readonly logged: string[] = []
  readonly exports: Exports
  /** The report of the upgrade with which it began. */
  readonly report: UpgradeReport | undefined
  nowMs: number
  readonly #inbox: Uint8Array[] = []
  readonly #replies: Uint8Array[] = []
  readonly #answers = new Map<number, Uint8Array>()
  #tickets = 0

  /** @param former - The program from which it takes over, what such a one has written, or the time at which it starts. */
  constructor(module: Uint8Array, former?: Host | { readonly nowMs: number; readonly left?: string }) {
    this.nowMs = former?.nowMs ?? Date.UTC(2030, 0, 1)
    const view = (at: number, length: number): Buffer => Buffer.from(this.exports.memory.buffer, at, length)
    const compute = cryptoFunction()
    const dwcp = {
      crypto: (at: number, length: number) => Buffer.from(compute(view(at, length))).copy(view(at, length)),
      random: Math.random,
      now: () => this.nowMs,
      wake: () => {},
      note: () => {},
      hold: () => ++this.#tickets,
      reply: (at: number, length: number) => this.#replies.push(Buffer.from(view(at, length))),
      answer: (ticket: number, at: number, length: number) => this.#answers.set(ticket, Buffer.from(view(at, length))),
      log: (at: number, length: number) => this.logged.push(decodeLogLine(view(at, length).toString()).text),
      fail: (at: number, length: number) => {
        throw new Error(`trap: ${view(at, length).toString()}`)
      },
      receive: (at: number, capacity: number) => {
        const length = this.#inbox[0]?.length
        if (length === undefined || length > capacity) return -1 - (length ?? 0)
        view(at, length).set(this.#inbox.shift() ?? [])
        return length
      },
    }
    const wasi = {
      clock_time_get: (_id: number, _precision: bigint, at: number) => void view(at, 8).writeBigUInt64LE(BigInt(this.nowMs) * 1_000_000n),
      random_get: (at: number, length: number) => void randomFillSync(view(at, length)),
    }
    if (!compiled.has(module)) compiled.set(module, new WebAssembly.Module(module))
    this.exports = new WebAssembly.Instance(compiled.get(module) ?? {}, { dwcp, wasi_snapshot_preview1: wasi }).exports
    this.exports.init()
    if (!(former instanceof Host) && former?.left === undefined) {
      this.pass(0)
      return
    }
    this.#inbox.push(...(former instanceof Host ? former.#replies : [Buffer.from(former.left ?? '')]))
    this.exports.enter()
    const { report, obstacles = [] } = JSON.parse(Buffer.from(this.#replies.pop() ?? '{}').toString())
    if (obstacles.length > 0) throw new Error(`under way: ${obstacles.join(', ')}`)
    this.report = report
    if (former instanceof Host) for (const [ticket, answer] of this.#answers) former.#answers.set(ticket, answer)
    this.#answers.clear()
  }

  /** Returns a function that gives the answer, once there is one. */
  send(request: Uint8Array): () => Uint8Array | undefined {
    const ticket = this.#tickets + 1
    this.#inbox.push(request)
    this.pass(0)
    return () => this.#answers.get(ticket)
  }

  ask(request: Uint8Array): Uint8Array {
    return this.send(request)() ?? new Uint8Array(0)
  }

  /** Returns a function that gives the result, or `'waiting'`. */
  begin(method: string, ...args: unknown[]): () => unknown {
    const answer = this.send(encodeCall({ method, args }))
    return () => (answer() === undefined ? 'waiting' : decodeResult(answer() ?? new Uint8Array(0)))
  }

  call(method: string, ...args: unknown[]): unknown {
    return this.begin(method, ...args)()
  }

  callOf(object: string, method: string, ...args: unknown[]): unknown {
    return decodeResult(this.ask(encodeCall({ object, method, args })))
  }

  pass(ms: number): void {
    this.nowMs += ms
    while (this.exports.step(100) === 1);
  }

  /** @param order - What a node would tell the program that leaves. */
  upgrade(module: Uint8Array, order?: object): Host {
    if (order !== undefined) this.#inbox.push(Buffer.from(`J${JSON.stringify([order])}`))
    this.#replies.length = 0
    this.exports.leave()
    return new Host(module, this)
  }
}
