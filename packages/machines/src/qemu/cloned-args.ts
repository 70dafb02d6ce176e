// What the "args" of a definition name that two machines cannot share: on their network, or on their host.
import { hash } from 'node:crypto'
import { macOf } from '../network/bridge-card.js'

type Args = readonly string[]
/** An option of QEMU, and a test of its value. */
type Pattern = readonly [option: RegExp, value: RegExp]

/** Display 0 listens on this port. */
export const VNC_PORT = 5900
export const ANY_MAC: RegExp = /\b[\da-f]{2}(?:[:-][\da-f]{2}){5}\b/gi
const UUID = /\b[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}\b/gi
const NETWORK = /^(nic|net|netdev)$/
const ON_LAN: Pattern = [NETWORK, /(^|type=|"type"\s*:\s*")(tap|bridge|socket|stream|dgram|l2tpv3|vde|netmap|af-xdp|vhost-)/]
const CARDS: readonly Pattern[] = [
  [/^nic$/, /^(?!none$|user\b)/],
  [/^net$/, /^nic\b/],
  [/^device$/, /\bnetdev\b/],
]
const WITH_UUID: readonly Pattern[] = [
  [/^(uuid|smbios)$/, /^/],
  [/^device$/, /^vmgenid\b/],
]
/** With `to`, QEMU looks for a free display by itself. */
const DISPLAY: Pattern = [/^(vnc|display)$/, /^(?!(?:vnc=)?unix:|.*,(?:to=|reverse))(vnc=)?[^,=]*:(\d+)(?=,|$)/]
const OF_HOST: readonly Pattern[] = [
  [NETWORK, /\b(hostfwd|ifname|listen|localaddr)=/],
  [/^device$/, /\b(guest-cid|vfio-\w+|usb-host)\b/],
  [/^(spice|chardev)$/, /\b(tls-)?port=.*\bserver\b|\bserver\b.*\bport=|^(?!socket|udp).*\bport=[1-9]/],
  [/^(serial|monitor|qmp|qmp-pretty|parallel)$/, /^(mon:)?(tcp|telnet|websocket):[^,]*:0*[1-9]\d*,.*\bserver\b/],
  [/^gdb$/, /^tcp:/],
  [/^(vnc|display)$/, /\bwebsocket=\d/],
]

const isValueOf = (args: Args, index: number, ...patterns: readonly Pattern[]): boolean =>
  patterns.some(([option, value]) => option.test(/^--?(.+)/.exec(args[index - 1] ?? '')?.[1] ?? '') && value.test(args[index] ?? ''))

const valuesOf = (args: Args, ...patterns: readonly Pattern[]): Args => args.filter((_, index) => isValueOf(args, index, ...patterns))

/** Whether they connect the guest to a network that others are on. */
export const namesLan = (args: Args): boolean => valuesOf(args, ON_LAN).length > 0

/** The MAC addresses of the cards, if those lead to a LAN. Behind QEMU's user network nobody sees them, and the guest may rely on them. */
export const macsIn = (args: Args): Args => (namesLan(args) ? valuesOf(args, ...CARDS).flatMap((card) => card.match(ANY_MAC) ?? []) : [])

export const displayIn = (args: Args): number | undefined => valuesOf(args, DISPLAY).map((value) => Number(DISPLAY[1].exec(value)?.[2]))[0]

/** The display is on loopback, since no firewall expects the original's screen on another port. */
export const withDisplay = (args: Args, display: number): Args =>
  args.map((value, index) =>
    isValueOf(args, index, DISPLAY) ? value.replace(DISPLAY[1], (_, key = '') => `${key}127.0.0.1:${display}`) : value,
  )

/** Replaces each MAC address and UUID by one that follows from it and the salt, so that all nodes come to the same. */
export function withOwnIdentifiers(args: Args, salt: string): Args {
  const digitsFor = (former: string): string => hash('sha256', salt + former.toLowerCase())
  const macFor = (former: string): string => macOf(digitsFor(former))
  const uuidFor = (former: string): string => digitsFor(former).replace(/^(.{8})(.{4}).(...).(...)(.{12}).*/, '$1-$2-4$3-8$4-$5')
  return args.map((value, index) => {
    if (isValueOf(args, index, ...WITH_UUID)) return value.replaceAll(UUID, uuidFor)
    return namesLan(args) && isValueOf(args, index, ...CARDS) ? value.replaceAll(ANY_MAC, macFor) : value
  })
}

/** Says what a clone would still share with its original through them. */
export function sharedThrough(args: Args): Args {
  const cards = namesLan(args) ? valuesOf(args, ...CARDS).filter((card) => card.search(ANY_MAC) < 0) : []
  return [
    ...cards.map((card) => `the card "${card}" in its "args" has QEMU's default MAC address`),
    ...valuesOf(args, ...OF_HOST).map((value) => `"${value}" in its "args" takes something of the host that only one machine can have`),
  ]
}
