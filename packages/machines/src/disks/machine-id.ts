// A guest derives its DHCP client identifier, its DUID and its stable IPv6 addresses from its machine id, or from secrets that it has
// stored. A clone has those of its original on its disk, where only the guest can change them.
import { randomBytes } from 'node:crypto'
import { createReadStream } from 'node:fs'

/** Where dhclient, dhcpcd, NetworkManager and wicked keep their DUID, their secret and their leases. */
const OF_DHCP_CLIENTS = [
  'var/lib/dhcp/dhclient*.lease* var/lib/dhclient/*.lease*',
  'var/lib/dhcpcd/duid var/lib/dhcpcd/secret var/lib/dhcpcd/*.lease* var/db/dhcpcd/* etc/dhcpcd.duid etc/dhcpcd.secret',
  'var/lib/NetworkManager/secret_key var/lib/NetworkManager/*.lease',
  'var/lib/wicked/duid.xml var/lib/wicked/iaid.xml var/lib/wicked/lease-*',
].join(' ')

export const drawMachineId = (): string => randomBytes(16).toString('hex')

/** The machine id that a seed has for its guest. */
export const machineIdIn = (metaData: Buffer | undefined): string | undefined =>
  /"dwcp-machine-id":"([\da-f]{32})"/.exec(String(metaData))?.[1]

/** Whether these images have a text of cloud-init's meta-data, which cloud-init stores on the guest's disk when it runs. */
export async function holdsMetaData(paths: readonly string[], text: string, signal?: AbortSignal): Promise<boolean> {
  for (const path of paths)
    for await (const piece of createReadStream(path, { highWaterMark: 4 << 20, signal })) if (piece.includes(text)) return true
  return false
}

/**
 * Gives the boot hook with which a guest takes a machine id, once. The journal would otherwise go on under the former one, where
 * journalctl no longer looks.
 *
 * @param root - The root of the guest's files.
 */
export const takeMachineId = (machineId: string, root = '/'): string => `
(
cd ${root} && [ "$(cat var/lib/cloud/dwcp-machine-id 2>/dev/null)" != ${machineId} ] || exit 0
for file in etc/machine-id var/lib/dbus/machine-id; do
  if [ -f $file ]; then echo ${machineId} >$file; fi
done
rm -f ${OF_DHCP_CLIENTS}
sync; echo ${machineId} >var/lib/cloud/dwcp-machine-id
if [ -d run/systemd/system ]; then systemctl --no-block try-restart systemd-journald.service; fi
)
`
