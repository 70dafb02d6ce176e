// Calls one workload through the HTTP API: at a steady pace, or as a flood.
import { Agent, request } from 'node:http'
import { buffer } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { kv } from '@dwcp/core/samples'
import { answerParent } from '../../harness/process.js'
import { quantileOf } from '../../harness/statistics.js'

export interface Target {
  readonly url: string
  readonly token: string
  readonly workload: string
}

const agent = new Agent({ keepAlive: true })
let flood: { isOver: boolean; readonly statuses: Promise<number[][]> } | undefined

function send({ token, url, workload }: Target, payload: Uint8Array): Promise<{ readonly status: number; readonly body: Buffer }> {
  return new Promise((resolve, reject) => {
    const options = { method: 'POST', agent, headers: { authorization: `Bearer ${token}` } }
    request(
      `${url}/v1/workloads/${encodeURIComponent(workload)}/requests`,
      options,
      (response) => void buffer(response).then((body) => resolve({ status: response.statusCode ?? 0, body }), reject),
    )
      .on('error', reject)
      .end(payload)
  })
}

answerParent({
  /** The next request does not wait for the last answer, so that a stall counts for each request that it delays. */
  async pace({ count, everyMs, ...target }: Target & { readonly count: number; readonly everyMs: number }) {
    const value = Buffer.from(String(Math.random()))
    await send(target, kv.put('key', value))
    const timed = async (): Promise<number> => {
      const startMs = performance.now()
      const { body, status } = await send(target, kv.get('key'))
      if (status !== 200 || !value.equals(kv.decode(body).value)) throw new Error(`a read has got ${status}, and not what was put`)
      return performance.now() - startMs
    }
    const times: Promise<number>[] = []
    for (; times.length < count; await sleep(everyMs)) times.push(timed())
    const all = await Promise.all(times)
    return { p50: quantileOf(all, 0.5), p99: quantileOf(all, 0.99) }
  },

  async flood({ connections, ...target }: Target & { readonly connections: number }) {
    const sendAll = async (): Promise<number[]> => {
      const statuses: number[] = []
      while (!flood?.isOver) statuses.push((await send(target, kv.get('key'))).status)
      return statuses
    }
    flood = undefined
    flood = { isOver: false, statuses: Promise.all(Array.from({ length: connections }, sendAll)) }
  },

  async stop() {
    if (flood !== undefined) flood.isOver = true
    const statuses = (await flood?.statuses)?.flat() ?? []
    if (statuses.some((status) => status !== 200 && status !== 429)) throw new Error('the flood has met another error than 429')
    return statuses.filter((status) => status === 200).length
  },
})
