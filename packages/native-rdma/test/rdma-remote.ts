import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { onTestFinished } from 'vitest'
import { whyNoShm } from '../src/rdma/shm-limits.ts'
import { type openRdma, probeRdma, type RdmaEndpoint, type RdmaRegion } from '../src/rdma.ts'

const chosen = process.env['DWCP_RDMA_PROVIDER']
export const hasShm: boolean = whyNoShm(probeRdma().version ?? '') === undefined
export const providers: string[] = chosen ? [chosen] : ['tcp;ofi_rxm', ...(hasShm ? ['shm'] : [])]
export const host: string = process.env['DWCP_RDMA_HOST'] ?? '127.0.0.1'

interface State {
  readonly openRdma: typeof openRdma
  readonly probeRdma: typeof probeRdma
  endpoint: RdmaEndpoint
  region: RdmaRegion
}

export interface Remote {
  readonly child: ChildProcess
  /** Runs `work` in the other process, so it can use nothing but its arguments. */
  run<Args extends unknown[], Value>(work: (state: State, ...args: Args) => Value, ...args: Args): Promise<Awaited<Value>>
  /** Resolves when the process has ended. */
  stop(signal?: NodeJS.Signals): Promise<void>
}

/** Starts a process, after these commands of the shell. */
export function startRemote(setUp = ':'): Remote {
  const command = ['-c', `${setUp}; exec "$@"`, 'sh', process.execPath, join(import.meta.dirname, 'rdma-process.mjs')]
  const child = spawn('sh', command, { stdio: ['ignore', 'inherit', 'inherit', 'ipc'], serialization: 'advanced' })
  const exited = once(child, 'exit')
  return {
    child,
    async run(work, ...args) {
      child.send({ source: String(work), args })
      const [{ value, error }] = await once(child, 'message')
      if (error !== undefined) throw Object.assign(new Error(error.message), error)
      return value
    },
    async stop(signal) {
      if (signal !== undefined) child.kill(signal)
      else if (child.connected) child.disconnect()
      await exited
    },
  }
}

/** A process that ends with the test. */
export function remoteOfTest(setUp?: string): Remote {
  const remote = startRemote(setUp)
  onTestFinished(() => remote.stop())
  return remote
}

/** @returns the address of the endpoint that it has opened in the other process. */
export function openIn(remote: Remote, provider: string): Promise<string> {
  return remote.run(
    async (state, options) => {
      state.endpoint = await state.openRdma(options)
      return state.endpoint.address
    },
    { provider, host },
  )
}

/** Makes `state.region` of the other process. @returns its `remote`. */
export function allocateIn(remote: Remote, lengthBytes: number, access: 'read' | 'write' | 'read-write' = 'read-write'): Promise<string> {
  return remote.run(
    (state, length, options) => {
      state.region = state.endpoint.allocate(length, options)
      return state.region.remote
    },
    lengthBytes,
    { remote: access },
  )
}
