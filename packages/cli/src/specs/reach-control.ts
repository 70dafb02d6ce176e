import type { ControlClient } from '@dwcp/control'
import { type ControlCaller, closing, isUnknownOperation } from '../control/call.js'
import { callNode, onlyApiIn } from '../control/control-socket.js'
import { cliError } from '../errors.js'
import { reachFleet } from '../fleet/reach-fleet.js'
import { type Output, outputFor } from '../output.js'

export interface ControlFlags {
  readonly dir: readonly string[]
  readonly json?: boolean
}

/** Runs a command against the control plane of the fleet. @throws `ERR_CLI_NO_GROUP` */
export async function withControl(
  { dir, json }: ControlFlags,
  run: (control: ControlClient, output: Output, caller: ControlCaller) => Promise<void>,
): Promise<void> {
  const { ControlClient } = await import('@dwcp/control/client')
  // A tenant may not ask for the fleet, so with one API that is done only to explain an error.
  const url = onlyApiIn(dir)
  const { caller } = url === undefined ? await reachFleet(dir) : { caller: await callNode(url) }
  using _caller = closing(caller)
  try {
    await run(new ControlClient((...call) => caller.call(...call)), outputFor(json), caller)
  } catch (error) {
    if (!isUnknownOperation(error)) throw error
    const { view, caller: asked } = await reachFleet(dir)
    asked.close()
    if (view.group !== undefined)
      throw cliError(
        'ERR_CLI_CONTROL',
        `${view.self} has no control plane: its version is older, or its application does not call startControl`,
      )
    throw cliError('ERR_CLI_NO_GROUP', `the control plane needs a group, and ${view.self} is in none: start it with --group ${view.self}`)
  }
}
