import { types } from 'node:util'
import { checkInteger, checkObject, checkString, withoutUndefined, wrongType } from '@dwcp/base'
import type { WorkloadId, WorkloadImage } from '@dwcp/interface'
import { imageOf } from './image.js'
import type { ImageUpgradeOptions } from './image-upgrade.js'
import { MACHINE_KIND, PROGRAM_KIND } from './kind-names.js'

/** A workload of any kind. The other fields are for the driver of that kind. They must be plain data, since they may travel. */
export interface RunSpec {
  readonly kind: string
  /** The name of the workload, unless the options of `run` give one. */
  readonly id?: WorkloadId
  /** The bytes from which the workload is made. Give a large image as a stream, so that no node holds it in memory. */
  readonly image?: Uint8Array | WorkloadImage
  readonly [field: string]: unknown
}

/**
 * What defines a machine that has no file (docs/machines/README.md). One that exists keeps what these leave out. If it is on, they wait
 * for its next start.
 */
export interface MachineOptions {
  /** What its first disk begins as. `openDiskImage` of `@dwcp/core/machines` makes it from a path. Only a new machine needs it. */
  readonly diskImage?: Uint8Array | WorkloadImage
  /** What further disks begin as, by their names. One that `disks` gives no size has that of its image. It must be off to get a new one. */
  readonly diskImages?: Readonly<Record<string, Uint8Array | WorkloadImage>>
  /** @defaultValue '1GiB' */
  readonly memory?: string
  /** @defaultValue 1 */
  readonly cpus?: number
  /** Its processor, as for a container image. @defaultValue 'x86-64-v2' */
  readonly cpu?: string
  /** The size of its first disk, whose name is `root`. A disk never shrinks. @defaultValue '8GiB', or that of a larger image */
  readonly disk?: string
  /** Further disks, each as `NAME:SIZE`. Those that it has stay, unless `NAME:delete` takes one out. */
  readonly disks?: readonly string[]
  /** The published ports, such as `2222:22`. @defaultValue none */
  readonly ports?: readonly string[]
  /** The hosts that it may call, such as `deb.debian.org:80`, within the `allowFetch` of its node. @defaultValue none */
  readonly allow?: readonly string[]
  /** The bridge that puts it on a LAN, such as `br0`, among the `allowBridge` of its node. An empty text takes it off. @defaultValue none */
  readonly bridge?: string
  /** @defaultValue 'bios' */
  readonly firmware?: 'bios' | 'uefi'
  /** The texts that cloud-init reads. Only the machine's own drive gets them. One that is left out stays. Others make cloud-init run again. */
  readonly cloudInit?: { readonly userData?: string | undefined; readonly networkConfig?: string | undefined }
}

/** A virtual machine. */
export interface MachineSpec extends MachineOptions {
  /** Its name, unless the options of `run` give one. For a machine that a file defines, it names that: `db` for `db.json`. */
  readonly machine: string
  /**
   * Gives up the machine's newest disks, as when their host is lost. `blank` makes new ones, and `force` boots those that the node has as
   * they are. @defaultValue it starts only on the node with its newest disks
   */
  readonly useDisks?: 'blank' | 'force'
  /** Refuses the start unless it continues the machine with this uid. @defaultValue any machine of that name, or a new one */
  readonly expectedUid?: string
}

/**
 * A container image, which runs as a virtual machine (docs/machines/run-a-container-image.md). The options of `run` give its `id` and its
 * `env`.
 */
export interface ImageSpec extends Pick<MachineSpec, 'useDisks'>, Pick<ImageUpgradeOptions, 'health' | 'label' | 'replacesEnv'> {
  /** The tar file of `docker save` or of an OCI layout. `openImage` of `@dwcp/core/machines` makes it from a path. */
  readonly image: Uint8Array | WorkloadImage
  /** The published ports, such as `6379`, `16379:6379` or `0.0.0.0:80:80`. @defaultValue those that the image exposes, on loopback */
  readonly ports?: readonly string[]
  /** The hosts that it may call, such as `example.com:443`. They must be within the `allowFetch` of its node. @defaultValue none */
  readonly allow?: readonly string[]
  /** Takes the place of the image's `Cmd`. Its `Entrypoint` stays. */
  readonly command?: readonly string[]
  /** @defaultValue '256MiB' */
  readonly memory?: string
  /** @defaultValue 1 */
  readonly cpus?: number
  /**
   * Its processor: `x86-64-v2`, `x86-64-v3`, `x86-64-v4` or a model of QEMU, and features as in `host,-avx512f`.
   * @defaultValue the one that the machine has; for a new one, the best that the nodes which may get it share
   */
  readonly cpu?: string
  /** The size of its disk, which takes only the room that is used. @defaultValue '8GiB' */
  readonly disk?: string
  /**
   * Disks that outlive the image, each as `NAME:PATH` or `NAME:PATH:SIZE`. One that it has stays, unless this says `NAME:delete`.
   * @defaultValue the image's `VOLUME`
   */
  readonly volumes?: readonly string[]
  /** Lets a machine without volumes take another image, which then begins without its files. @defaultValue false */
  readonly replacesImage?: boolean
  /** When its command is started again: `no`, `on-failure`, `on-failure:5`, `always` or `unless-stopped`. @defaultValue 'no' */
  readonly restart?: string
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

/** Turns a container image into a spec for the driver of machines, and leaves all else as it is. @throws TypeError */
export function asRunnable(what: Runnable | ImageSpec): Runnable {
  if (!isImageSpec(what)) return what
  if (typeof what.image !== 'object') throw wrongType('image', 'the bytes of a tar file, or what openImage returns for a path', what.image)
  return { ...what, kind: MACHINE_KIND, isImage: true }
}

const isImageSpec = (what: Runnable | ImageSpec): what is ImageSpec =>
  typeof what === 'object' && what !== null && 'image' in what && !('kind' in what || 'machine' in what)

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
