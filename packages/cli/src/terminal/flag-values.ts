import { resolve } from 'node:path'
import { readAddress } from '@dwcp/base'
import type { NodeResources } from '@dwcp/core'
import { type Address, readCores } from '@dwcp/interface/internal'
import { usageError } from '../errors.js'
import { parseBytes } from './units.js'

/** Reads `host:port`, with an IPv6 host in brackets. @throws `ERR_CLI_USAGE` */
export function parseAddress(text: string, name: string): Address {
  const address = readAddress(text)
  if (address === undefined) throw usageError(`${name} ${text}: write host:port, such as 127.0.0.1:7400 or [::1]:7400`)
  return address
}

/** Reads `name=value,name=value`. @throws `ERR_CLI_USAGE` */
export function parsePairs(text: string, flag: string): Readonly<Record<string, string>> {
  const pairs = text.split(',').map((pair) => {
    const at = pair.indexOf('=')
    if (at < 1) throw usageError(`${flag} ${text}: write name=value, with commas between several`)
    return [pair.slice(0, at).trim(), pair.slice(at + 1).trim()] as const
  })
  return Object.fromEntries(pairs)
}

/** Reads `cpu=0.5,memory=256MiB`, or one of the two. @throws `ERR_CLI_USAGE` */
export function parseResources(text: string, flag: string): Partial<NodeResources> {
  const wrong = (): Error => usageError(`${flag} ${text}: write the cores, the memory or both, such as cpu=0.5,memory=256MiB`)
  if (!text.includes('=')) throw wrong()
  const { cpu, memory, ...others } = parsePairs(text, flag)
  const cores = readCores(cpu ?? '0')
  if (Object.keys(others).length > 0 || cores === undefined || cores >= 1e9) throw wrong()
  return {
    ...(cpu === undefined ? {} : { cpuMilli: Math.round(1000 * cores) }),
    ...(memory === undefined ? {} : { memoryBytes: parseBytes(memory, flag) }),
  }
}

export const parsePath = (text: string): string => resolve(text)

export function parseRights(text: string): 'restore' | 'drop' {
  if (text !== 'restore' && text !== 'drop') throw usageError(`--rights ${text}: write restore or drop`)
  return text
}
