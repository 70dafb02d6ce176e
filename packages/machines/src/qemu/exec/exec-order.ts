import type { HostedWorkload } from '@dwcp/interface'
import * as v from 'valibot'
import { machineError } from '../../errors.js'
import type { InnerSocket } from '../../network/inner-socket.js'
import { AGENT_PORT } from './agent.js'
import { RunningCommand } from './running-command.js'

type Orders = NonNullable<HostedWorkload['orders']>

interface ExecParts {
  readonly id: string
  /** Opens a connection from the node itself to a port of the guest. */
  readonly connect: (guestPort: number) => InnerSocket
  /** The name of the guest's state, such as `running`. */
  readonly look: () => Promise<string>
  readonly isMoving: () => boolean
}

const Size = v.object({ rows: v.number(), columns: v.number() })
const Options = v.object({
  command: v.array(v.string()),
  env: v.optional(v.record(v.string(), v.string())),
  user: v.optional(v.string()),
  directory: v.optional(v.string()),
  terminal: v.optional(Size),
})
const Read = v.object({ from: v.number(), waitMs: v.number() })
const Write = v.object({ offset: v.number(), data: v.string(), isEnd: v.optional(v.boolean(), false) })

/** The order that starts a command in the machine of an image. Its result has the orders of that command, which outlast a move. */
export function execOrder({ connect, id, isMoving, look }: ExecParts): Orders[string] {
  return async (args, signal): Promise<Orders> => {
    // The pause of a move is short, and the connections wait for its end.
    const state = isMoving() ? 'running' : await look()
    if (state !== 'running')
      throw machineError('ERR_MACHINE_STATE', `${id} stands still (${state}), so it cannot run a command: let it run first`)
    const command = await RunningCommand.start(id, () => connect(AGENT_PORT), v.parse(Options, args), signal).catch(
      async (error: unknown) => {
        const isOff = !isMoving() && (await look().catch(() => undefined)) === undefined
        throw isOff
          ? machineError('ERR_MACHINE_STATE', `${id} has turned off or left this node, and has not started the command`, error)
          : error
      },
    )
    return ordersOf(command)
  }
}

function ordersOf(command: RunningCommand): Orders {
  return {
    async 'exec.read'(given, signal) {
      const { from, waitMs } = v.parse(Read, given)
      const output = await command.read(from, waitMs, signal)
      return { ...output, stdout: output.stdout.toString('base64'), stderr: output.stderr.toString('base64') }
    },
    async 'exec.write'(given, signal) {
      const { data, isEnd, offset } = v.parse(Write, given)
      return { next: await command.write(offset, Buffer.from(data, 'base64'), isEnd, signal) }
    },
    'exec.signal': (given) => command.signal(v.parse(v.string(), given['signal'])).then(() => null),
    'exec.resize': (given) => command.resize(v.parse(Size, given)).then(() => null),
    'exec.close': async () => {
      command.close()
      return null
    },
  }
}
