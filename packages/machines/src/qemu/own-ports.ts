// The clone of a machine shares its original's file, and has what is its own in the name of its definition, such as
// "db@port=16379:6379,vnc=2". So it can run on each node that has that file.

import { machineError } from '../errors.js'
import { PORT_FORMS, parsePort } from '../network/addresses.js'
import { withDisplay, withOwnIdentifiers } from './cloned-args.js'
import { isEachOnce, type MachineDefinition } from './definition.js'

/** What a clone has in the place of what its file says. */
interface OwnParts {
  readonly ports: readonly string[]
  /** The number of its VNC display. */
  readonly display?: number | undefined
  /** The hexadecimal digits from which the MAC addresses and UUIDs of its `args` follow. */
  readonly salt?: string | undefined
}

const FORM = /^([\w.-]+)@((?:port|vnc|salt)=.*)$/
/** The name must fit into one value of a manifest. */
const MAX_NAME_LENGTH = 1000

/** The name of the definition that a file's machine has with these parts. */
export function withOwnPorts(name: string, { display, ports, salt }: OwnParts): string {
  const pairs = [
    ports.map((port) => `port=${port}`),
    display === undefined ? [] : `vnc=${display}`,
    salt === undefined ? [] : `salt=${salt}`,
  ]
  return `${FORM.exec(name)?.[1] ?? name}@${pairs.flat().join(',')}`
}

/** Reads a name of {@link withOwnPorts}, and leaves any other to `read`. @throws `ERR_MACHINE_DEFINITION` */
export async function readWithOwnPorts(name: unknown, read: (name: unknown) => Promise<MachineDefinition>): Promise<MachineDefinition> {
  const [whole, file, pairs] = (typeof name === 'string' && FORM.exec(name)) || []
  if (whole === undefined || file === undefined || pairs === undefined) return read(name)
  const [, list = '', display, salt] =
    /^(.*?)(?:(?:^|,)vnc=(\d{1,5}))?(?:(?:^|,)salt=([\da-f]{16}))?$/.exec(pairs.slice(0, MAX_NAME_LENGTH)) ?? []
  const ports = list === '' ? [] : list.split(',').map((pair) => pair.replace(/^port=/, ''))
  if (whole.length > MAX_NAME_LENGTH || !ports.every(parsePort) || !isEachOnce(ports)) {
    const message = `each port of a clone must be ${PORT_FORMS}, and be named once. All may have ${MAX_NAME_LENGTH} characters together`
    throw machineError('ERR_MACHINE_DEFINITION', message)
  }
  const { cloudInit, ...definition } = await read(file)
  const args = display === undefined ? definition.args : withDisplay(definition.args, Number(display))
  return {
    ...definition,
    name: whole,
    args: salt === undefined ? args : withOwnIdentifiers(args, salt),
    ...(definition.ports && { ports }),
    ...(cloudInit && { cloudInit: { hostname: file.replaceAll('_', '-'), ...cloudInit } }),
  }
}
