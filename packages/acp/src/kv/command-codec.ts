import type { AccessRule, KvSettings } from './access.js'
import { type Command, type Condition, FIRST_VERSION, KV_LIMITS, type Operation, PARTS_VERSION, type Query } from './command.js'
import { KvReader, KvWriter, malformed } from './kv-codec.js'
import { KvError } from './kv-error.js'
import type { Selection } from './selection.js'

export const FIELDS = ['value', 'version', 'createRevision', 'revision'] as const
export const COMPARISONS = ['=', '!=', '<', '>'] as const
const FIRST_COMMANDS = ['transaction', 'grant', 'renew', 'revoke', 'compact', 'configure', 'restore', 'tick'] as const
const COMMANDS = [...FIRST_COMMANDS, 'part'] as const

/** @param roles - The caller's roles, verified by the member that proposes the command. */
export function encodeCommand(command: Command, roles: readonly string[]): Uint8Array {
  const writer = new KvWriter().number(COMMANDS.indexOf(command.kind)).texts(roles)
  switch (command.kind) {
    case 'transaction':
      return writer
        .list(command.conditions, (condition) => writeCondition(writer, condition))
        .list(command.steps, (operation) => writeOperation(writer, operation))
        .list(command.otherwise, (operation) => writeOperation(writer, operation))
        .finishPooled()
    case 'grant':
      return writer.number(command.ttlMs).finish()
    case 'renew':
    case 'revoke':
      return writer.number(command.lease).finish()
    case 'compact':
      return writer.number(command.revision).finish()
    case 'configure':
      writeSettings(writer, command.settings)
      return writer.finish()
    case 'restore':
    case 'part':
      return writer.text(command.id).number(command.part).number(Number(command.isLast)).bytes(command.bytes).finish()
    case 'tick':
      return writer.finish()
  }
}

/** Throws `ERR_KV_MALFORMED` or `ERR_KV_LIMIT`. The result is within all limits. Its values are views of `bytes`. */
export function decodeCommand(
  bytes: Uint8Array,
  version: number = FIRST_VERSION,
): { readonly command: Command; readonly roles: readonly string[] } {
  const limit = KV_LIMITS.commandBytes
  if (bytes.length > limit) throw new KvError('ERR_KV_LIMIT', `a command of ${bytes.length} bytes: at most ${limit}`, { limit })
  const reader = new KvReader(bytes)
  const kind = oneOf<Command['kind']>(version < PARTS_VERSION ? FIRST_COMMANDS : COMMANDS, reader)
  const roles = readRoles(reader)
  const command = readCommand(kind, reader)
  reader.end()
  return { command, roles }
}

function readCommand(kind: Command['kind'], reader: KvReader): Command {
  switch (kind) {
    case 'transaction': {
      const conditions = reader.list(KV_LIMITS.operations, 'conditions', readCondition)
      const steps = reader.list(KV_LIMITS.operations, 'operations', readOperation)
      return { kind, conditions, steps, otherwise: reader.list(KV_LIMITS.operations, 'operations', readOperation) }
    }
    case 'grant': {
      const ttlMs = reader.number()
      const limit = KV_LIMITS.ttlMs
      if (ttlMs < 1 || ttlMs > limit) throw new KvError('ERR_KV_LIMIT', `a lease of ${ttlMs} ms: from 1 to ${limit}`, { limit })
      return { kind, ttlMs }
    }
    case 'renew':
    case 'revoke':
      return { kind, lease: reader.number() }
    case 'compact':
      return { kind, revision: reader.number() }
    case 'configure':
      return { kind, settings: readSettings(reader) }
    case 'restore':
    case 'part': {
      const id = reader.text(KV_LIMITS.keyBytes, 'id')
      return { kind, id, part: reader.number(), isLast: reader.number() === 1, bytes: reader.copy(KV_LIMITS.commandBytes, 'part') }
    }
    case 'tick':
      return { kind }
  }
}

function writeCondition(writer: KvWriter, condition: Condition<Uint8Array>): void {
  writer.text(condition.key).number(FIELDS.indexOf(condition.field)).number(COMPARISONS.indexOf(condition.is))
  if (condition.field === 'value') writer.bytes(condition.to)
  else writer.number(condition.to)
}

function readCondition(reader: KvReader): Condition<Uint8Array> {
  const key = readKey(reader)
  const field = oneOf(FIELDS, reader)
  const is = oneOf(COMPARISONS, reader)
  if (field === 'value') return { key, field, is, to: reader.view(KV_LIMITS.valueBytes, 'value') }
  return { key, field, is, to: reader.number() }
}

const OPERATIONS = ['put', 'delete', 'range'] as const

function writeOperation(writer: KvWriter, operation: Operation): void {
  writer.number(OPERATIONS.indexOf(operation.kind))
  if (operation.kind === 'put') {
    writer.text(operation.key).bytes(operation.value).number(operation.lease)
    return
  }
  writeSelection(writer, operation.selection)
  if (operation.kind === 'range') writer.number(operation.limit).number(Number(operation.isKeysOnly))
}

function readOperation(reader: KvReader, edgeBytesMax: number = KV_LIMITS.keyBytes): Operation {
  const kind = oneOf(OPERATIONS, reader)
  if (kind === 'put') return { kind, key: readKey(reader), value: reader.view(KV_LIMITS.valueBytes, 'value'), lease: reader.number() }
  const selection = readSelection(reader, edgeBytesMax)
  return kind === 'delete' ? { kind, selection } : { kind, selection, limit: reader.number(), isKeysOnly: reader.number() === 1 }
}

function writeSelection(writer: KvWriter, selection: Selection): void {
  if (typeof selection === 'string') writer.number(0).text(selection)
  else if ('prefix' in selection) writer.number(1).text(selection.prefix)
  else if (selection.to === undefined) writer.number(2).text(selection.from)
  else writer.number(3).text(selection.from).text(selection.to)
}

function readSelection(reader: KvReader, edgeBytesMax: number): Selection {
  const kind = reader.number()
  const first = reader.text(edgeBytesMax, 'key')
  if (kind === 0) return first
  if (kind === 1) return { prefix: first }
  if (kind === 2) return { from: first }
  if (kind === 3) return { from: first, to: reader.text(edgeBytesMax, 'key') }
  throw malformed(`a selection of kind ${kind}`)
}

export function writeSettings(writer: KvWriter, settings: KvSettings): void {
  writer.texts(settings.administrators)
  writer.list(settings.access, ({ prefix, read, write }) => writer.text(prefix).texts(read).texts(write))
  writer.number(settings.storeBytesMax).number(settings.revisionsKept)
}

export function readSettings(reader: KvReader): KvSettings {
  const administrators = readRoles(reader)
  const access = reader.list(KV_LIMITS.rules, 'rules', (): AccessRule => {
    return { prefix: readKey(reader), read: readRoles(reader), write: readRoles(reader) }
  })
  if (access.length > 0 && administrators.length === 0) throw malformed('rules without an administrator, whom they would not bind')
  return { administrators, access, storeBytesMax: reader.number(), revisionsKept: reader.number() }
}

const readRole = (reader: KvReader): string => reader.text(KV_LIMITS.keyBytes, 'role')

function readRoles(reader: KvReader): readonly string[] {
  return reader.list(KV_LIMITS.roles, 'roles', readRole)
}

export function encodeQuery({ revision, range, roles }: Query): Uint8Array {
  const writer = new KvWriter().number(revision).texts(roles)
  writeOperation(writer, range)
  return writer.finish()
}

export function decodeQuery(bytes: Uint8Array): Query {
  const reader = new KvReader(bytes)
  const revision = reader.number()
  const roles = readRoles(reader)
  // One byte more than the longest key is allowed, because the next page starts right behind the last key. Commands do not allow it,
  // because earlier software refuses it in the log.
  const range = readOperation(reader, KV_LIMITS.keyBytes + 1)
  reader.end()
  if (range.kind !== 'range') throw malformed('a query that writes')
  return { revision, range, roles }
}

const readKey = (reader: KvReader): string => reader.text(KV_LIMITS.keyBytes, 'key')

function oneOf<Item>(items: readonly Item[], reader: KvReader): Item {
  const index = reader.number()
  const item = items[index]
  if (item === undefined) throw malformed(`the choice ${index} of ${items.length}`)
  return item
}
