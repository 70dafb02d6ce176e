import { userInfo } from 'node:os'
import { inspectBridge } from '@dwcp/core/internal/machines'
import { reachFleet } from '../../connection/reach-fleet.js'
import { type Finding, missing, ok } from './check.js'

/** Tries the bridges that were named, or else those that the node of this user offers. */
export async function checkBridges(named: readonly string[] | undefined, directories: readonly string[]): Promise<Finding> {
  const names = named?.length ? named : await offeredBy(directories)
  if (names.length === 0)
    return missing(
      'no node of this user offers one',
      'only machines on a LAN need one: check it with --bridge br0, and give the node --allow-bridge br0',
    )
  const lacks = (await Promise.all(names.map(inspectBridge))).flat()
  const all = (part: 'problem' | 'remedy'): string => [...new Set(lacks.map((lack) => lack[part]))].join('; ')
  if (lacks.length > 0) return missing(all('problem'), all('remedy'))
  const { uid, username } = userInfo()
  return ok(`${username} can put machines on ${names.join(', ')}${uid === 0 ? '; if the node has another user, check again as that' : ''}`)
}

async function offeredBy(directories: readonly string[]): Promise<readonly string[]> {
  using reached = await reachFleet(directories).catch(() => undefined)
  return reached?.view.nodes.find(({ isSelf }) => isSelf)?.bridges ?? []
}
