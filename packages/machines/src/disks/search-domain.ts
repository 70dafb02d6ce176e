// A seed has no network configuration of the node's, since each form of one crashes some version of cloud-init or names the wrong card.
// Cloud-init chooses DHCP by itself. Only the search domain is then missing, because Debian's systemd-networkd ignores that of a lease.
import { addressText, DOMAIN, GUEST_MAC, NAME_SERVER } from '../network/addresses.js'

/** What the seeds of 3.4.0 have unless their user has given a configuration. */
export const FORMER_NETWORK_CONFIG: string = JSON.stringify({
  version: 2,
  ethernets: {
    eth0: { match: { macaddress: GUEST_MAC }, dhcp4: true, nameservers: { addresses: [addressText(NAME_SERVER)], search: [DOMAIN] } },
  },
})

/**
 * Gives the script that tells systemd-resolved the search domain at each boot on a node's cable, unless it knows that.
 *
 * @param root - The root of the guest's files.
 */
export const addSearchDomain = (root = ''): string => String.raw`
resolved=${root}/run/systemd/resolve/resolv.conf
if grep -qsx ${GUEST_MAC} ${root}/sys/class/net/*/address && [ -e $resolved ] && ! grep -qE '^search( .*)? ${DOMAIN}( |$)' $resolved; then
  mkdir -p ${root}/run/systemd/resolved.conf.d
  printf '[Resolve]\nDNS=${addressText(NAME_SERVER)}\nDomains=${DOMAIN}\n' >${root}/run/systemd/resolved.conf.d/dwcp.conf
  timeout 30 systemctl try-restart systemd-resolved
fi
`
