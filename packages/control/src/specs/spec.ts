import { readBytes, readDuration, type WorkloadImage } from '@dwcp/interface/internal'

/** Cores and memory, such as `{ cpu: 0.5, memory: '256MiB' }`. */
export interface SpecResources {
  readonly cpu?: number | undefined
  readonly memory?: string | undefined
}

/** Declares a workload, or several equal ones. It has one of `program`, `machine`, `diskImage`, `image` and `driver`. */
export interface WorkloadSpec<Program = Uint8Array | string> {
  readonly kind: 'workload'
  readonly name: string
  /** A module, the name of a bundled program, or `sha256:` and the digest of a stored one. In a file it may also be a path. */
  readonly program?: Program | undefined
  /** The name of a virtual machine that the nodes have a definition of. */
  readonly machine?: string | undefined
  /** A container image: what `openImage` returns, or `sha256:` and the digest of an uploaded tar file. A file may have a path or `docker://NAME`. */
  readonly image?: string | (Program extends Uint8Array ? WorkloadImage : never) | undefined
  /** The disk image from which a virtual machine is made, given as `image` is; `openDiskImage` opens one. It cannot be changed. */
  readonly diskImage?: string | (Program extends Uint8Array ? WorkloadImage : never) | undefined
  /** What its further disks begin as, by their names, each given as `diskImage` is. One can be taken out, but not added or changed. */
  readonly diskImages?: Readonly<Record<string, string | (Program extends Uint8Array ? WorkloadImage : never)>> | undefined
  /** The further disks of such a machine, each as `NAME:SIZE`. */
  readonly disks?: readonly string[] | undefined
  /** @defaultValue 'bios' */
  readonly firmware?: 'bios' | 'uefi' | undefined
  /** The bridge that puts such a machine on a LAN. It and its replicas go only to nodes that offer that. @defaultValue none */
  readonly bridge?: string | undefined
  /** The texts for its cloud-init, or in a file their paths. They are stored as secrets, and the stored spec has `secret:` and a time. */
  readonly cloudInit?: { readonly userData?: string | undefined; readonly networkConfig?: string | undefined } | undefined
  /** The published ports of an image or a disk image, such as `5432` or `0.0.0.0:80:80`. @defaultValue those that it exposes, on loopback */
  readonly ports?: readonly string[] | undefined
  /** The hosts that an image may call, such as `example.com:443`, within the `allowFetch` of its node. @defaultValue none */
  readonly allow?: readonly string[] | undefined
  /** Takes the place of the `Cmd` of an image. */
  readonly command?: readonly string[] | undefined
  /** The disks that outlive each version of an image, as `NAME:PATH[:SIZE]` or `NAME:delete`. @defaultValue one for each `VOLUME` */
  readonly volumes?: readonly string[] | undefined
  /** When the command of an image is started again, as with `--restart`. @defaultValue 'no' */
  readonly restart?: string | undefined
  /** The memory of an image's machine. @defaultValue '256MiB', and '1GiB' with `diskImage` */
  readonly memory?: string | undefined
  /** How many processors it has. @defaultValue 1 */
  readonly cpus?: number | undefined
  /** Their model, as with `--cpu`. @defaultValue the best that its hosts share */
  readonly cpu?: string | undefined
  /** The size of the disk that holds the image. @defaultValue '8GiB' */
  readonly disk?: string | undefined
  /** The kind of a driver that an application has given its nodes. Only nodes with that driver get the workload, which is not durable. */
  readonly driver?: string | undefined
  /** The fields that the `driver` gets. Every viewer can read them. */
  readonly config?: Readonly<Record<string, unknown>> | undefined
  /** Declares this many workloads, named `<name>-0` and so on. */
  readonly count?: number | undefined
  /** Spreads the objects of a class over this many workloads, named `<name>`, `<name>~1` and so on. */
  readonly shards?: number | undefined
  /** @defaultValue true for a program, and otherwise false */
  readonly durable?: boolean | undefined
  /** Keeps a durable program stopped with its state, or a machine off with its disks. Without the key, it goes on. */
  readonly stopped?: boolean | undefined
  /** How many other members keep a copy. @defaultValue 1 in a group of three voters or more, otherwise 0 */
  readonly replicas?: number | undefined
  /** Whether answers go out while copies are missing. @defaultValue 'go on' */
  readonly whenFewer?: 'go on' | 'wait' | undefined
  /** What it reserves of its node. @defaultValue a tenth of a core and 64 MiB */
  readonly demand?: SpecResources | undefined
  /** The settings that a class reads as `env`, or the variables of an image. Every viewer can read a spec, so secrets belong into `dwcp secret set`. */
  readonly env?: Readonly<Record<string, string>> | undefined
  /** The labels that its node and its keepers must have. */
  readonly nodeLabels?: Readonly<Record<string, string>> | undefined
  /** With `any` it may run outside the trusted domain. @defaultValue 'trusted' */
  readonly domain?: 'trusted' | 'any' | undefined
  /** Where its owner, its keepers and its backups may be. Its tenant's list holds too. @defaultValue anywhere */
  readonly jurisdictions?: readonly string[] | undefined
  /** The clusters to which `auto` and the loop may hand it over, if no node here can take it. @defaultValue none */
  readonly peers?: readonly string[] | undefined
  /** Lists it in the catalogue that all peers get. */
  readonly export?: boolean | undefined
  /** How long it must run after an upgrade before the next workload gets that program. @defaultValue '2s', and '30s' for an image without `health.port` */
  readonly upgradePause?: string | undefined
  /** What says whether it is well. @defaultValue its share of failed calls, compared with that before an upgrade */
  readonly health?: HealthSpec | undefined
}

/** Says how the health of a workload is judged. A release that does worse than the former one is taken back. */
export interface HealthSpec {
  /** A method of the main object of a class. The workload is well unless it throws, returns `false` or takes too long. */
  readonly method?: string | undefined
  /** A TCP port of a machine's guest. The workload is well while that accepts connections. */
  readonly port?: number | undefined
  /** How long a check may take. @defaultValue '2s' */
  readonly timeout?: string | undefined
  /** For how long the checks must fail before a release is taken back. @defaultValue '3s' */
  readonly grace?: string | undefined
  /** How long an image may take until it first listens on `port`. @defaultValue '5min' */
  readonly start?: string | undefined
  /** For how long after an upgrade it can be taken back. @defaultValue 10 minutes, and up to a day until it has had 100 calls */
  readonly watch?: string | undefined
}

/** What an administrator says about a node. */
export interface NodeSpec {
  readonly kind: 'node'
  readonly name: string
  /** Moves the declared workloads and all copies away, and keeps the node empty through restarts. */
  readonly drain?: boolean | undefined
  /** The part of its capacity that declared workloads leave free. */
  readonly reserved?: SpecResources | undefined
  /** Lets a learner take this node's vote when it has been gone for so long, such as '10min'. */
  readonly replaceAfter?: string | undefined
  /** Where it stands, for rules of residence. A label of the node never counts for that. */
  readonly jurisdiction?: string | undefined
  /** What an hour of it costs, in any currency that all nodes share. */
  readonly price?: number | undefined
  /** Reserves it: only this tenant's workloads run here, or have a copy here. */
  readonly tenant?: string | undefined
}

/** The most that a tenant may have. What is left out has no limit. */
export interface Quota extends SpecResources {
  readonly workloads?: number | undefined
  /** The bytes of its keys and programs in the store, such as '64MiB'. */
  readonly store?: string | undefined
  /** How many requests each gateway takes from all its tokens together. */
  readonly requestsPerSecond?: number | undefined
}

/** Declares a tenant, who owns the workloads and the keys of the store whose names begin with `<name>/`. */
export interface TenantSpec {
  readonly kind: 'tenant'
  readonly name: string
  /** `cpu` and `memory` bound the sum of its workloads' demands. */
  readonly quota?: Quota | undefined
  /** Where the owners, the keepers and the backups of its workloads may be. @defaultValue anywhere */
  readonly jurisdictions?: readonly string[] | undefined
  /** Keeps its workloads and their copies on the nodes that are reserved for it. */
  readonly dedicated?: boolean | undefined
  /** The hosts that its programs may fetch from, if their node allows that too. @defaultValue none */
  readonly allowFetch?: readonly string[] | undefined
  /** The functions of the nodes that its programs may call. @defaultValue none */
  readonly effects?: readonly string[] | undefined
  /** The definitions of virtual machines that are its own. @defaultValue none */
  readonly machines?: readonly string[] | undefined
  /** The bridges that those may be on, if their node offers them too. @defaultValue none */
  readonly bridges?: readonly string[] | undefined
}

/** Calls for backups on a schedule. */
export interface BackupSpec {
  readonly kind: 'backup'
  readonly name: string
  /** The absolute path of a directory, or `restic:` and a repository. */
  readonly to: string
  /** The time from one backup to the next, such as '1h'. */
  readonly every: string
  /** The member that writes them. A directory needs one. @defaultValue the leader of the loop */
  readonly node?: string | undefined
  /** How many backups are kept, besides those that they build on. @defaultValue all */
  readonly keep?: number | undefined
  /** The file whose first line encrypts the keys of the authority and of the secrets. Without it, those are left out. */
  readonly passphraseFile?: string | undefined
  /** Where the place is, for rules of residence. */
  readonly jurisdiction?: string | undefined
  /** Takes only this tenant's data. */
  readonly tenant?: string | undefined
}

/** Where machines are rented. The user brings the network and the image, and no credential is ever part of it. */
export interface PoolSite {
  readonly provider: 'aws' | 'azure' | 'gcp' | 'local'
  /** A region of AWS, a location of Azure, or a zone of GCP. */
  readonly region?: string | undefined
  /** The project of GCP, or `<subscription>/<resource group>` of Azure. */
  readonly project?: string | undefined
  readonly image?: string | undefined
  readonly subnet?: string | undefined
  /** For AWS. @defaultValue the default one of the subnet's network */
  readonly securityGroup?: string | undefined
  /** The public key of the administrator's account, without which Azure makes no machine. */
  readonly sshKey?: string | undefined
  /** For Azure, which refuses an image of the type `TrustedLaunch` without it. @defaultValue what Azure chooses */
  readonly securityType?: 'Standard' | 'TrustedLaunch' | undefined
}

/** A type of machine that a pool may rent. */
export interface PoolMachine {
  readonly type: string
  /** What workloads may reserve of it. */
  readonly cpu: number
  readonly memory: string
  readonly usdPerHour: number
  /** Whether the cloud may take it back at any moment. */
  readonly spot?: boolean | undefined
}

/** Lets the group rent machines when a workload finds no room. `@dwcp/cloud` carries it out. */
export interface PoolSpec extends PoolSite, Pick<NodeSpec, 'jurisdiction' | 'tenant'> {
  readonly kind: 'pool'
  readonly name: string
  readonly machines: readonly PoolMachine[]
  /** Machines count from their order until they are destroyed. */
  readonly limits: { readonly nodes: number; readonly usdPerHour: number }
  readonly labels?: Readonly<Record<string, string>> | undefined
  /** How long a workload finds no room before a machine is ordered. @defaultValue '30s' */
  readonly wait?: string | undefined
  /** How long a machine is not needed before it is given back. @defaultValue '10min' */
  readonly idle?: string | undefined
}

/** The most that a peer may run here. What is left out has no limit. */
export type PeerQuota = Pick<Quota, 'cpu' | 'memory' | 'workloads'>

/** What a cluster asks of a peer. It is a notice, and nothing is billed. */
export interface PeerPrices {
  readonly usdPerCoreHour?: number | undefined
  readonly usdPerGibHour?: number | undefined
}

/** The card of another cluster, with the terms that this one's administrator has added. `@dwcp/federation` carries it out. */
export interface PeerSpec {
  readonly kind: 'peer'
  readonly name: string
  /** The certificates of its authority in PEM. */
  readonly authority: string
  /** The addresses of its border nodes, by their names. No other node of it may connect. */
  readonly nodes: Readonly<Record<string, string>>
  /** The URL to which callers of a workload that was handed over to it are sent on. */
  readonly gateway?: string | undefined
  /** The same for the visitors of a program's own port, by the name of its workload. */
  readonly sites?: Readonly<Record<string, string>> | undefined
  /** What it may run here without a tenant. @defaultValue nothing */
  readonly quota?: PeerQuota | undefined
  /** What it may run here for each of these tenants. @defaultValue nothing */
  readonly tenants?: Readonly<Record<string, { readonly quota: PeerQuota }>> | undefined
  readonly prices?: PeerPrices | undefined
}

/** Says what should be. In the store, a program is always given by its digest. */
export type Spec<Program = Uint8Array | string> = WorkloadSpec<Program> | BackupSpec | NodeSpec | PeerSpec | PoolSpec | TenantSpec

/** What tells one spec from all others. */
export type SpecName = { readonly kind: string; readonly name: string }

/** The names of the workloads that a spec declares. */
export function namesOf({ name, count, shards = 1 }: Pick<WorkloadSpec, 'name' | 'count' | 'shards'>): readonly string[] {
  return Array.from({ length: count ?? shards }, (_, index) =>
    count !== undefined ? `${name}-${index}` : index === 0 ? name : `${name}~${index}`,
  )
}

/** NaN unless the text is an amount with its unit. */
export const bytesIn = (text: string): number => (/\d\s*$/.test(text) ? Number.NaN : Math.round(readBytes(text) ?? Number.NaN))
/** NaN unless the text is a duration with its unit. */
export const millisecondsIn = (text: string): number => Math.round(readDuration(text) ?? Number.NaN)
