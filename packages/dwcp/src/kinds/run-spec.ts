import { types } from 'node:util'
import { checkInteger, checkObject, checkString, withoutUndefined, wrongType } from '@dwcp/base'
import type { WorkloadId, WorkloadImage } from '@dwcp/interface'
import { imageOf } from './image.js'
import { MACHINE_KIND } from './machines.js'
import { PROGRAM_KIND } from './programs.js'

/** A workload of any kind. The other fields are for the driver of that kind. They must be plain data, since they may travel. */
export interface RunSpec {
  readonly kind: string
  /** The name of the workload, unless the options of `run` give one. */
  readonly id?: WorkloadId
  /** The bytes from which the workload is made. Give a large image as a stream, so that no node holds it in memory. */
  readonly image?: Uint8Array | WorkloadImage
  readonly [field: string]: unknown
}

/** A virtual machine. */
export interface MachineSpec {
  /** The name of its definition, such as `db` for `db.json`. The workload has this name too, unless the options of `run` give one. */
  readonly machine: string
  /**
   * Gives up the machine's newest disks, as when their host is lost. `blank` makes new ones, and `force` boots those that the node has as
   * they are. @defaultValue it starts only on the node with its newest disks
   */
  readonly useDisks?: 'blank' | 'force'
}

/** What `run` takes: the module of a program, a machine, or a workload of any kind. */
export type Runnable = Uint8Array | MachineSpec | RunSpec

/** A {@link Runnable}, taken apart. */
export interface ParsedSpec {
  readonly kind: string
  readonly id?: WorkloadId
  readonly image?: WorkloadImage
  readonly fields: Readonly<Record<string, unknown>>
}

/** @throws TypeError, RangeError */
export function parseSpec(what: Runnable): ParsedSpec {
  if (types.isUint8Array(what)) return { kind: PROGRAM_KIND, image: imageOf(what), fields: {} }
  if (types.isAnyArrayBuffer(what)) return parseSpec(new Uint8Array(what))
  if (typeof what !== 'object' || what === null || !('kind' in what || 'machine' in what))
    throw wrongType('what is to run', 'the bytes of a module, or an object with "machine" or "kind"', what)
  if (!('kind' in what)) {
    checkString('machine', what.machine)
    return parseSpec({ kind: MACHINE_KIND, id: what.machine, ...what })
  }
  const { kind, id, image, ...fields } = what
  checkString('kind', kind)
  if (id !== undefined) checkString('id', id)
  return { kind, fields: withoutUndefined(fields), ...withoutUndefined({ id, image: image === undefined ? undefined : checkImage(image) }) }
}

function checkImage(image: Uint8Array | WorkloadImage): WorkloadImage {
  if (types.isUint8Array(image)) return imageOf(image)
  checkObject('image', image, 'stream')
  checkInteger('image.lengthBytes', image.lengthBytes, { min: 0 })
  return image
}
