// Cloud-init gives the guest of a clone an identity of its own, as far as the data of its original lets it.
import * as v from 'valibot'
import { makeSeed } from '../disks/built-in-drives.js'
import { fileOfVolume } from '../disks/fat-volume.js'
import { serveImage } from '../disks/image-server.js'
import { drawMachineId, holdsMetaData } from '../disks/machine-id.js'
import { FORMER_NETWORK_CONFIG } from '../disks/search-domain.js'
import { machineError } from '../errors.js'
import { hostnameOf } from '../network/addresses.js'
import { ANY_MAC } from '../qemu/cloned-args.js'
import { BUILT_IN_BYTES } from '../qemu/definition.js'

interface Renewal {
  /** The file of the seed, and the size of its file system. */
  readonly path: string
  readonly volumeBytes: number
  /** The files of the other disks. */
  readonly disks: readonly string[]
  readonly isBridged: boolean
  readonly isOnLan: boolean
  /** The clone's MAC addresses, by those of its original in small letters. */
  readonly macs: ReadonlyMap<string, string>
  readonly signal: AbortSignal
}

const MetaData = v.pipe(v.string(), v.parseJson(), v.object({ 'instance-id': v.string(), 'dwcp-data': v.optional(v.string()) }))
const topLevel = (pair: string): RegExp => new RegExp(String.raw`(^|\{\s*|,\s*(?=")|^\s*(?="))"?${pair}`, 'im')
/** A static address in the forms of cloud-init, netplan, networkd, NetworkManager, ifupdown and ifcfg. A name server has no prefix length. */
const STATIC =
  /address(es|\d+)?["']?[\s:=["'-]+[\da-f]*[.:][\da-f.:]+\/\d|type["']?\s*:\s*["']?static|\binet6? static|\bIPADDR=|ipv6-address-token/i
const IN_USER_DATA: readonly (readonly [RegExp, string])[] = [
  [topLevel(String.raw`((hostname|fqdn)"?\s*:|preserve_hostname"?\s*:\s*(true|yes))`), 'sets the host name'],
  [topLevel(String.raw`(ssh_keys"?\s*:|ssh_deletekeys"?\s*:\s*(false|no))`), 'sets the SSH host keys'],
  [topLevel(String.raw`vendor_data"?\s*:`), 'may turn off the vendor data that renews the machine id'],
  [/\bhostnamectl\b|\/etc\/hostname\b|(^|[;&|]|^\s*-)\s*hostname +[\w"'$]/m, 'has a command that may set the host name'],
  [STATIC, 'has a static address'],
  [/\bifconfig\b.*\s\d+(\.\d+){3}|\bip\b.*\ba(ddr(ess)?)?\W+(add|replace)\b/, 'has a command that sets a static address'],
  [
    /^#include|x-include|^content-transfer-encoding:\s*base64|^\W\x8b/im,
    'is encoded or includes other data, which may set an address or a name',
  ],
]

/**
 * Gives the seed a new `instance-id`, the clone's name and MAC addresses, and a machine id.
 *
 * @returns what the clone would still share with its original on a LAN
 * @throws `ERR_MACHINE_DISKS`
 */
export async function renewSeed(
  id: string,
  { disks, isBridged, isOnLan, macs, path, signal, volumeBytes }: Renewal,
): Promise<readonly string[]> {
  await using image = await serveImage(path, 'write', { threads: 0, signal })
  const seed = Buffer.alloc(BUILT_IN_BYTES['cloud-init'])
  await image.client.read([{ offsetBytes: 0, lengthBytes: seed.length }], seed)
  const former = v.safeParse(MetaData, fileOfVolume(seed, 'meta-data')?.toString())
  if (!former.success)
    throw machineError('ERR_MACHINE_DISKS', `${id} cannot get an identity of its own, since the guest has changed the seed of cloud-init`)
  // Latin-1 keeps each byte of data that is no text.
  const [userData = '', given] = ['user-data', 'network-config'].map((name) =>
    fileOfVolume(seed, name)
      ?.toString('latin1')
      .replaceAll(ANY_MAC, (mac) => macs.get(mac.toLowerCase()) ?? mac),
  )
  const networkConfig = given === FORMER_NETWORK_CONFIG ? undefined : given
  const data = {
    userData: Buffer.from(userData, 'latin1'),
    networkConfig: networkConfig === undefined ? undefined : Buffer.from(networkConfig, 'latin1'),
  }
  const identity = { hostname: hostnameOf(id), machineId: drawMachineId(), isOnLan, hasCable: !isBridged }
  const bytes = makeSeed({ ...data, ...identity, digest: former.output['dwcp-data'] }, volumeBytes)
  await image.client.write([{ offsetBytes: 0, lengthBytes: bytes.length, bytes }])
  await image.client.flush()
  if (!isOnLan) return []
  const [foreign] = networkConfig?.match(ANY_MAC)?.filter((mac) => ![...macs.values()].includes(mac)) ?? []
  return [
    ...IN_USER_DATA.flatMap(([pattern, what]) => (pattern.test(userData) ? `its user data ${what}` : [])),
    ...(STATIC.test(networkConfig ?? '') ? ['its network configuration has a static address'] : []),
    ...(/\bhostname["']?\s*:\s*(?!true|false|yes|no)\S/i.test(networkConfig ?? '') ? ['its network configuration has a host name'] : []),
    ...(foreign === undefined ? [] : [`its network configuration names the MAC address ${foreign}`]),
    ...((await holdsMetaData(disks, former.output['instance-id'], signal))
      ? []
      : ['its disks show no run of cloud-init, without which its guest keeps the host name and the machine id']),
  ]
}
