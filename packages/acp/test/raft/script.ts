import type { ConfigurationChange } from '../../src/raft/changes.ts'
import type { Configuration } from '../../src/raft/configuration.ts'
import type { Entry } from '../../src/raft/entry.ts'
import type { Message } from '../../src/raft/message.ts'
import type { Proposed } from '../../src/raft/raft.ts'
import { Stage, TIMEOUT_MS } from './stage.ts'

/**
 * Runs a scenario with one command in each line, and writes the results of each below it, indented. Lines that are indented already are
 * ignored, so the output is itself a scenario. scenarios/README.md explains the commands.
 */
export function play(text: string): string {
  const stage = new Stage()
  const played = text.split('\n').flatMap((line) => {
    if (line.startsWith('  ')) return []
    if (line === '' || line.startsWith('#')) return [line]
    const before = new Map(stage.ids.map((id) => [id, standing(stage, id)]))
    const said = act(stage, line.split(' '))
    const changed = stage.ids.filter((id) => before.has(id) && before.get(id) !== standing(stage, id)).map((id) => standing(stage, id))
    return [line, ...[...said, ...changed].map((one) => `  ${one}`)]
  })
  return played.join('\n')
}

function act(stage: Stage, [verb = '', id = '', ...rest]: readonly string[]): readonly string[] {
  const at = (): ReturnType<Stage['actor']> => stage.actor(id)
  const proposed = (result: Proposed): readonly string[] => {
    stage.work(id)
    return 'refused' in result ? [`refused: ${result.refused}`] : []
  }
  switch (verb) {
    case 'group': {
      const [voters = '', learners = ''] = [id, ...rest].join(' ').split(' learner ')
      const beginning = { voters: voters.split(' '), learners: learners.split(' ').filter(Boolean) }
      for (const member of [...beginning.voters, ...beginning.learners]) stage.add(member, beginning)
      return []
    }
    case 'member': {
      const [voters, log] = rest.join(' ').split(' log ')
      stage.add(id, { voters: voters?.split(' ').filter(Boolean) ?? [], log: log?.split(' ').map(Number) ?? [] })
      return []
    }
    case 'timeout':
      stage.pass(id, 2 * TIMEOUT_MS)
      return []
    case 'pass':
      stage.pass(id, Number(rest[0]))
      return []
    case 'deliver': {
      const heard: string[] = []
      stage.settle((message) => heard.push(inWords(message)), id === '' ? undefined : Number(id))
      return heard
    }
    case 'settle':
      stage.settle()
      return []
    case 'lose':
      stage.messages = stage.messages.filter(({ from, to }) => from !== id || !rest.includes(to))
      return []
    case 'cut':
      for (const one of [id, ...rest]) stage.cut.add(one)
      return []
    case 'heal':
      stage.cut.clear()
      return []
    case 'stall':
      stage.stalled.add(id)
      return []
    case 'write':
      stage.stalled.delete(id)
      stage.work(id)
      return []
    case 'restart':
      stage.restart(id)
      return []
    case 'propose':
      return proposed(at().raft.propose(...rest.map((word) => new TextEncoder().encode(word))))
    case 'change':
      return proposed(at().raft.reconfigure(rest.map(changeOf)))
    case 'transfer': {
      const isPossible = at().raft.transferLeadership(rest[0] ?? '')
      stage.work(id)
      return isPossible ? [] : ['refused']
    }
    case 'read': {
      const isPossible = at().raft.read(Number(rest[0]))
      stage.work(id)
      return isPossible ? [] : ['refused']
    }
    case 'compact':
      stage.compact(id, Number(rest[0]))
      return []
    case 'logs':
      return stage.ids.map((member) => `${member}: ${logOf(stage, member)}`)
    default:
      throw new Error(`no command ${verb}: see scenarios/README.md`)
  }
}

const KINDS = { '+': 'add', '-': 'remove', '~': 'add-learner' } as const

function changeOf(word: string): ConfigurationChange {
  const [sign = ''] = word
  if (sign !== '+' && sign !== '-' && sign !== '~') throw new Error(`${word}: + adds a voter, - removes, ~ makes a learner`)
  return { kind: KINDS[sign], member: word.slice(1) }
}

function standing(stage: Stage, id: string): string {
  const { raft, reads } = stage.actor(id)
  const answers = reads.map((read) => ` read ${read.id}: ${read.index === undefined ? 'lost' : `as of ${read.index}`}`)
  return `${id} is ${raft.role} in term ${raft.term}, committed ${raft.commitIndex}, ${members(raft.configuration)}${answers.join('')}`
}

function members({ learners, voters }: Configuration): string {
  const outgoing = voters.outgoing.size > 0 ? ` and (${[...voters.outgoing].join(' ')})` : ''
  return `(${[...voters.incoming].join(' ')})${outgoing}${learners.size > 0 ? ` learners ${[...learners].join(' ')}` : ''}`
}

function logOf(stage: Stage, id: string): string {
  const { raft } = stage.actor(id)
  const terms = Array.from({ length: raft.lastIndex }, (_, index) => raft.termAt(index + 1) ?? '·')
  return terms.join(' ')
}

const entryInWords = ({ index, payload, term }: Entry): string =>
  `${index}/${term}${payload.kind === 'command' ? ` ${new TextDecoder().decode(payload.command)}` : payload.kind === 'configuration' ? ' members' : ''}`

function inWords(message: Message): string {
  return `${message.from} → ${message.to} in term ${message.term}: ${contentInWords(message)}`
}

function contentInWords(message: Message): string {
  switch (message.kind) {
    case 'vote':
      return `${message.isPreVote ? 'would you vote' : 'vote'} for my log to ${message.lastIndex}/${message.lastTerm}${message.isTransfer ? ', the leader asks for it' : ''}`
    case 'vote-reply':
      return `${message.isGranted ? 'yes' : 'no'}${message.isPreVote ? ', I would' : ''}`.replace('no, I would', 'no, I would not')
    case 'append': {
      const entries = message.entries.map(entryInWords).join(', ')
      return `after ${message.previousIndex}/${message.previousTerm} comes ${entries || 'nothing'}, committed ${message.commitIndex}`
    }
    case 'append-reply':
      return `I have all up to ${message.index}`
    case 'append-rejected':
      return `I do not have ${message.previousIndex}, try ${message.hintIndex}/${message.hintTerm}`
    case 'heartbeat':
      return `${message.round > 0 ? `are you there? round ${message.round}, ` : ''}committed ${message.commitIndex}`
    case 'heartbeat-reply':
      return `here, round ${message.round}`
    case 'snapshot':
      return `take the state at ${message.snapshot.index}/${message.snapshot.term}`
    case 'timeout-now':
      return 'stand for election'
    default:
      return message.kind
  }
}
