import { EventEmitter } from 'node:events'
import { closeSync } from 'node:fs'
import type { Socket } from 'node:net'
import { createInterface } from 'node:readline'
import { unlessAborted } from '@dwcp/base'
import { passSocket } from '@dwcp/native-rdma/internal/pipe'
import * as v from 'valibot'
import { machineError } from '../errors.js'

const Message = v.object({
  id: v.optional(v.string()),
  event: v.optional(v.string()),
  data: v.optional(v.record(v.string(), v.unknown()), {}),
  return: v.optional(v.unknown()),
  error: v.optional(v.object({ desc: v.string() })),
})

/** A client of the QEMU Machine Protocol. Commands are carried out in the order of their calls. */
export class Qmp {
  readonly events: EventEmitter<Record<string, [data: Readonly<Record<string, unknown>>]>> = new EventEmitter()
  readonly #socket: Socket
  readonly #closing = new AbortController()
  readonly #asked = new Map<string, PromiseWithResolvers<v.InferOutput<typeof Message>>>()
  /** QEMU may still answer a command of this node's former process, so each connection has its own ids. */
  readonly #prefix = crypto.randomUUID().slice(0, 4)
  /** Each sends a command that waits for the end of all {@link Qmp.whileIdle}. */
  readonly #held: (() => void)[] = []
  #holds = 0
  #lastAnswer: Promise<unknown> | undefined
  #commands = 0

  /** @param describeEnd - Makes the error of commands that QEMU can no longer answer. */
  constructor(socket: Socket, describeEnd: () => Error) {
    this.#socket = socket
    // A failed write would destroy the socket with QEMU's last events unread, and a guest's shutdown would count as a crash.
    const write = socket._write.bind(socket)
    socket._write = (chunk, encoding, done) => write(chunk, encoding, () => done())
    Reflect.set(socket, '_writev', undefined)
    socket.on('close', () => {
      this.#closing.abort(describeEnd())
      for (const answer of this.#asked.values()) answer.reject(this.closed.reason)
    })
    const lines = createInterface({ input: socket })
    lines.on('error', () => undefined).on('line', (line) => this.#receive(line))
  }

  /** Aborted when QEMU has ended, or after `close`. */
  get closed(): AbortSignal {
    return this.#closing.signal
  }

  async call(execute: string, values?: object): Promise<unknown> {
    this.closed.throwIfAborted()
    const id = `${this.#prefix}${this.#commands++}`
    const answer = Promise.withResolvers<v.InferOutput<typeof Message>>()
    this.#asked.set(id, answer)
    const send = (): void => {
      this.#lastAnswer = answer.promise
      this.#socket.write(JSON.stringify({ execute, arguments: values, id }))
    }
    if (this.#holds > 0) this.#held.push(send)
    else send()
    const { error, return: result } = await answer.promise
    if (error) throw machineError('ERR_MACHINE_QEMU', `QEMU refuses ${execute}: ${error.desc}`)
    return result
  }

  /** Runs `work` when all commands so far are answered, and sends no further one until it has ended. */
  async whileIdle<Result>(signal: AbortSignal, work: () => Promise<Result>): Promise<Result> {
    this.#holds++
    try {
      await unlessAborted(signal, Promise.resolve(this.#lastAnswer))
      return await work()
    } finally {
      if (--this.#holds === 0) for (const send of this.#held.splice(0)) send()
    }
  }

  async query<Schema extends v.GenericSchema>(schema: Schema, execute: string, values?: object): Promise<v.InferOutput<Schema>> {
    return v.parse(schema, await this.call(execute, values))
  }

  /** Gives QEMU one end of a connection with a large buffer, under this name. @returns the descriptor of the other, if that has worked */
  async shareSocket(fdname: string): Promise<number | undefined> {
    const descriptor = passSocket(this.#socket)
    if (descriptor === undefined) return undefined
    return this.call('getfd', { fdname }).then(
      () => descriptor,
      () => void closeSync(descriptor),
    )
  }

  /** What the guest does, such as `running`, `paused` or `inmigrate`. */
  async status(): Promise<string> {
    return (await this.query(v.object({ status: v.string() }), 'query-status')).status
  }

  setCapabilities(states: Readonly<Record<string, boolean>>): Promise<unknown> {
    const capabilities = Object.entries(states).map(([capability, state]) => ({ capability, state }))
    return this.call('migrate-set-capabilities', { capabilities })
  }

  /** Resolves when the migration reaches `status`, and rejects if it fails first. Nobody has to wait for the result. */
  migrationReaches(status: string, signal?: AbortSignal): Promise<void> {
    const reached = Promise.withResolvers<void>()
    const look = (data: Readonly<Record<string, unknown>>): void => {
      if (data['status'] === status) reached.resolve()
      if (data['status'] === 'failed' || data['status'] === 'cancelled')
        reached.reject(
          machineError(
            'ERR_MACHINE_QEMU',
            `QEMU reports that the migration has ${data['status'] === 'failed' ? 'failed' : 'been cancelled'}`,
          ),
        )
    }
    this.events.on('MIGRATION', look)
    const result = unlessAborted(signal, unlessAborted(this.closed, reached.promise)).finally(() => {
      this.events.off('MIGRATION', look)
      reached.resolve()
    })
    result.catch(() => undefined)
    return result
  }

  close(): void {
    this.#socket.destroy()
  }

  #receive(line: string): void {
    let message: v.InferOutput<typeof Message>
    try {
      message = v.parse(Message, JSON.parse(line))
    } catch {
      // A QEMU that is killed may leave half a line. The connection ends with it.
      return
    }
    if (message.event !== undefined) this.events.emit(message.event, message.data)
    this.#asked.get(message.id ?? '')?.resolve(message)
    this.#asked.delete(message.id ?? '')
  }
}
