// A client has one open request under each name, so one with many open requests uses many names, its lanes. Logs and host states only
// hold names, which is why nodes that know nothing of lanes can keep and run such a workload.

import { checkInteger, checkString } from '@dwcp/base'

const MARK = '#lane-'
const LANES = { min: 0 }

/**
 * The name under which a client sends on one of its lanes. The lanes of a client share one series of sequences, and its requests
 * begin in that order.
 *
 * @public
 */
export function laneName(client: string, lane: number): string {
  checkString('client', client)
  checkInteger('lane', lane, LANES)
  return `${client}${MARK}${lane}`
}

/** The client that a name belongs to. It is the name itself unless that is a lane's. */
export function clientOfLane(name: string): string {
  const at = name.indexOf(MARK)
  return at < 0 ? name : name.slice(0, at)
}
