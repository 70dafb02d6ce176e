import { isDwcpError, type LogPartition } from '@dwcp/interface'
import type { Protocol, ProtocolHost } from './protocol.js'
import { groupError } from './state/group-errors.js'
import { encodeProposal } from './state/proposal.js'

const UNKNOWN_OUTCOMES_MAX = 10_000

type Propose = LogPartition['propose']

/** Checks a command for the state machine `name`, hands it to the protocol, and resolves once it is applied here. */
export function propose(
  { appliedIndex, commandBytes, epoch, machines, requests, unknownOutcomes }: ProtocolHost,
  protocol: Protocol,
  { command, name, options }: { readonly name: string; readonly command: Uint8Array; readonly options: Parameters<Propose>[1] },
): ReturnType<Propose> {
  const { id, signal, version } = options
  if (command.byteLength > commandBytes)
    return Promise.reject(new RangeError(`a command of ${command.byteLength} bytes is too long: the limit is ${commandBytes}`))
  if (!(version >= 1)) return Promise.reject(new RangeError(`the version of a command must be 1 or more, not ${version}`))
  const agreed = machines.agreed(name)
  if (version > agreed) {
    const text = `a command of version ${version} for "${name}": not all members are known to support more than ${agreed} yet`
    return Promise.reject(groupError('ERR_LOG_REFUSED', text))
  }
  const sinceIndex = unknownOutcomes.get(id) ?? appliedIndex()
  const proposal = encodeProposal({ partition: name, id, version, sinceIndex, command })
  const applied = requests.propose(id, proposal, (bytes) => protocol.submit(bytes), signal)
  return applied.then(
    ({ index, result }) => {
      unknownOutcomes.delete(id)
      return { index, epoch, result }
    },
    (error: unknown) => {
      if (isDwcpError(error, 'ERR_LOG_OUTCOME_UNKNOWN')) unknownOutcomes.set(id, sinceIndex)
      const [oldest] = unknownOutcomes.keys()
      if (unknownOutcomes.size > UNKNOWN_OUTCOMES_MAX && oldest !== undefined) unknownOutcomes.delete(oldest)
      throw error
    },
  )
}
