import { checkArray, checkObject, checkString } from '@dwcp/base'
import type { HostingDriver, NodeId } from '@dwcp/interface'
import type { WasmDriverOptions } from '@dwcp/wasm'
import { type MachineHooks, openMachineDriver } from '../../machines/driver.js'
import type { Own } from '../../owned.js'
import { hostsAndPorts } from '../../programs/calls/allowed-hosts.js'
import { createProgramDriver } from '../../programs/driver.js'
import type { Rulebook } from '../../rulebook.js'
import { type KindOptions, Kinds } from '../kinds.js'

const KIND_NAME = /^[a-z][a-z0-9-]{0,23}$/

export async function openKinds(
  options: KindOptions & { readonly id: NodeId; readonly dataDirectory: string; readonly allowFetch?: readonly string[] },
  { rules, secretsOf, ...defaults }: WasmDriverOptions & MachineHooks & { readonly rules: Rulebook },
  own: Own,
): Promise<Kinds> {
  const { id, allowBridge = [], allowFetch = [], drivers = [], machines } = options
  checkArray('allowBridge', allowBridge)
  if (machines === undefined && allowBridge.length > 0)
    throw new RangeError('allowBridge (--allow-bridge) is for a node that runs machines: give it a folder for them too (--machines)')
  if (machines !== undefined) checkString('machines', machines)
  if (options.wasm) checkObject('wasm', options.wasm)
  checkArray('drivers', drivers)
  for (const [index, driver] of drivers.entries()) checkDriver(`drivers[${index}]`, driver)
  const programs = own(createProgramDriver({ ...defaults, ...options.wasm }))
  return new Kinds(id, [
    programs,
    ...(machines === undefined ? [] : [await openMachineDriver(machines, options, { rules, secretsOf, allow: hostsAndPorts(allowFetch) })]),
    ...drivers,
  ])
}

function checkDriver(name: string, driver: HostingDriver): void {
  checkObject(name, driver, 'run', 'target')
  checkString(`${name}.kind`, driver.kind)
  checkObject(`${name}.capabilities`, driver.capabilities)
  if (!KIND_NAME.test(driver.kind))
    throw new RangeError(`${name}.kind must be 1 to 24 small letters, digits or hyphens, and begin with a letter`)
  const { durable, stop, upgrade } = driver.capabilities
  if (upgrade) throw new RangeError(`${name} claims the capability upgrade, which only WebAssembly programs have`)
  if (durable) checkObject(`${name}.durability`, driver.durability, 'open')
  else if (stop === 'in-place') throw new RangeError(`${name} stops workloads in place, so it needs the capability durable`)
}
