import type { ControlClient } from '@dwcp/control'
import type { Command } from '../command.js'
import { cliError } from '../errors.js'
import { type Output, outputFor } from '../terminal/output.js'
import { type ControlCaller, isUnknownOperation } from './call.js'
import { onlyApiIn } from './control-socket.js'
import { addDirectoryFlag, type DirectoryFlags } from './node-flags.js'
import { reachFleet } from './reach-fleet.js'
import { reachNode } from './state-directory.js'

export const addControlFlags = (command: Command): Command => addDirectoryFlag(command).jsonLines()

/** Runs a command against the control plane of the fleet. @throws `ERR_CLI_NO_GROUP` */
export async function withControl(
  { dir, json }: DirectoryFlags,
  run: (control: ControlClient, output: Output, caller: ControlCaller) => Promise<void>,
): Promise<void> {
  const { ControlClient } = await import('@dwcp/control/client')
  // A tenant may not ask for the fleet, so with one API that is done only to explain an error.
  const url = onlyApiIn(dir)
  using node = await (url === undefined ? reachFleet(dir, 0) : reachNode(url))
  try {
    await run(new ControlClient((...call) => node.caller.call(...call)), outputFor(json), node.caller)
  } catch (error) {
    if (!isUnknownOperation(error)) throw error
    using asked = await reachFleet(dir)
    const { view } = asked
    if (view.group !== undefined)
      throw cliError(
        'ERR_CLI_CONTROL',
        `${view.self} has no control plane that knows this command: its version is older, or its application does not call startControl`,
      )
    throw cliError('ERR_CLI_NO_GROUP', `the control plane needs a group, and ${view.self} is in none: start it with --group ${view.self}`)
  }
}
