// The clone of a machine shares its original's file, and has its ports in the name of its definition, such as "db@port=16379:6379".
// So it can run on each node that has that file.
import { isEachOnce, type MachineDefinition } from './definition.js'
import { machineError } from './errors.js'
import { PORT_FORMS, parsePort } from './network/addresses.js'

const FORM = /^([\w.-]+)@(port=.*)$/
/** The name must fit into one value of a manifest. */
const MAX_NAME_LENGTH = 1000

/** The name of the definition that a file's machine has with these ports. */
export const withOwnPorts = (name: string, ports: readonly string[]): string =>
  `${FORM.exec(name)?.[1] ?? name}@${ports.map((port) => `port=${port}`).join(',')}`

/** Reads a name of {@link withOwnPorts}, and leaves any other to `read`. @throws `ERR_MACHINE_DEFINITION` */
export async function readWithOwnPorts(name: unknown, read: (name: unknown) => Promise<MachineDefinition>): Promise<MachineDefinition> {
  const [whole, file, pairs] = (typeof name === 'string' && FORM.exec(name)) || []
  if (whole === undefined || file === undefined || pairs === undefined) return read(name)
  const ports = pairs.split(',').map((pair) => pair.replace(/^port=/, ''))
  if (whole.length > MAX_NAME_LENGTH || !ports.every(parsePort) || !isEachOnce(ports)) {
    const message = `each port of a clone must be ${PORT_FORMS}, and be named once. All may have ${MAX_NAME_LENGTH} characters together`
    throw machineError('ERR_MACHINE_DEFINITION', message)
  }
  const { cloudInit, ...definition } = await read(file)
  return {
    ...definition,
    name: whole,
    ...(definition.ports && { ports }),
    ...(cloudInit && { cloudInit: { hostname: file.replaceAll('_', '-'), ...cloudInit } }),
  }
}
