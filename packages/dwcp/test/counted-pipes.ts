// Counts what the real pipes of a test carry. A test file puts it in place with `vi.mock`.
import type * as Pipes from '@dwcp/native-rdma/internal/pipe'
import { beforeEach } from 'vitest'

const FRESH = { copies: 0, copiedBytes: 0, receivedBytes: 0, failsToReceive: false }

/** With `failsToReceive`, each receiver closes its pipe in place of a run. */
export const pipes: typeof FRESH = { ...FRESH }
beforeEach(() => void Object.assign(pipes, FRESH))

export function counted(real: typeof Pipes): typeof Pipes {
  return {
    ...real,
    async *copyRuns(...given) {
      pipes.copies++
      for await (const run of real.copyRuns(...given)) {
        pipes.copiedBytes += run.pages.length * 4096
        yield run
      }
    },
    openPipe(lanes) {
      const pipe = real.openPipe(lanes)
      const receive = pipe.receive.bind(pipe)
      pipe.receive = async (...given) => {
        if (pipes.failsToReceive) pipe[Symbol.dispose]()
        const run = await receive(...given)
        pipes.receivedBytes += run.pages.length * 4096
        return run
      }
      return pipe
    },
  }
}
