import { once } from 'node:events'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import type { Measurement } from '../../harness/suite.js'
import type { Stage } from './mover.js'
import { processTreeMs } from './processor-time.js'

/** Measures in the same way for each mover how long the guest is stopped, and how much processor time the whole run takes. */
export interface MoveMeter extends Disposable {
  /** The lab for the mover. Its definitions give each QEMU a further monitor, whose events tell when the guest stops and runs. */
  readonly lab: Stage['lab']
  /** Call this before a move, and its result some time after the move. @throws an error unless the guest runs both times. */
  begin(): () => Measurement
}

export async function openMoveMeter(lab: Stage['lab']): Promise<MoveMeter> {
  const path = join(lab.directory, 'events.sock')
  const times = { STOP: new Array<number>(), RESUME: new Array<number>() }
  const server = createServer((socket) => {
    socket.write('{"execute":"qmp_capabilities"}\n')
    createInterface({ input: socket })
      // The connection of a QEMU that was killed is reset.
      .on('error', () => undefined)
      .on('line', (line) => {
        const { event, timestamp }: { event?: string; timestamp: { seconds: number; microseconds: number } } = JSON.parse(line)
        if (event === 'STOP' || event === 'RESUME') times[event].push(timestamp.seconds * 1000 + timestamp.microseconds / 1000)
      })
  }).listen(path)
  await once(server, 'listening')
  return {
    lab: {
      directory: lab.directory,
      define: (options = {}) => lab.define({ ...options, args: [...(options.args ?? []), '-qmp', `unix:${path}`] }),
    },
    begin() {
      times.STOP = []
      times.RESUME = []
      const beforeMs = processTreeMs()
      return () => {
        const { RESUME: starts, STOP: stops } = times
        if (stops.length === 0 || stops.length !== starts.length)
          throw new Error(`in a move, the guest has stopped ${stops.length} times, and begun to run ${starts.length} times`)
        // The sum is the same in whichever order the events of two QEMUs have come.
        const stoppedMs = starts.reduce((sum, startMs, index) => sum + (startMs - (stops[index] ?? 0)), 0)
        return { stopped: stoppedMs, 'all processor time': processTreeMs() - beforeMs }
      }
    },
    [Symbol.dispose]: () => void server.close(),
  }
}
