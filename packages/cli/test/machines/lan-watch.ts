import type { LanLab } from '@dwcp/sim/lan'
import type { HostName, ThreeHosts } from './three-hosts.ts'

/** Follows where the LAN's switch hears the guest. A QEMU that it hears again after another one is a second copy of the machine. */
export class LanWatch {
  readonly faults: string[] = []
  readonly macs: Set<string> = new Set()
  /** The hosts from which the switch has heard the guest, in their order. */
  readonly places: HostName[] = []
  /** The QEMU that each host had when it was heard last. */
  readonly #heard = new Map<HostName, number | undefined>()

  constructor(lan: LanLab, hosts: ThreeHosts) {
    lan.watch((mac, host) => {
      // The others are those of the hosts.
      if (!mac.startsWith('02:')) return
      const pid = hosts.lastQemuOf(host)
      const last = this.places.at(-1)
      // A QEMU that has just been told to quit counts as the last one of its host.
      if (last !== host && this.#heard.has(host) && (pid ?? this.#heard.get(host)) === this.#heard.get(host))
        this.faults.push(`the LAN sees two of it: the QEMU on ${host} is heard again after that on ${last}`)
      this.macs.add(mac)
      this.#heard.set(host, pid)
      if (last !== host) this.places.push(host)
    })
  }
}
