import type { Command } from 'commander'
import { expect, test } from 'vitest'
import { createProgram } from '../src/program.ts'
import released from './released/commands.json' with { type: 'json' }

/** Lists each command with its options and arguments. released/commands.json is the list at commit b400e2ce, which has all of the earlier releases. */
function commandsOf(command: Command, path = command.name()): readonly (readonly [string, readonly string[]])[] {
  const options = command.options.flatMap(({ long, short }) => [long, short].filter((one) => one !== undefined && one !== null))
  const parameters = command.registeredArguments.map((one) => (one.required ? `<${one.name()}>` : `[${one.name()}]`))
  const below = command.commands.flatMap((one) => [one.name(), ...one.aliases()].flatMap((name) => commandsOf(one, `${path} ${name}`)))
  return [[path, [...options, ...parameters]], ...below]
}

test('every command that was released is there, with its options and no more that it needs', () => {
  const today = new Map(commandsOf(createProgram('')))
  const isNeeded = (word: string): boolean => word.startsWith('<')
  const isOption = (word: string): boolean => word.startsWith('-')
  for (const [command, words] of Object.entries(released)) {
    const now = today.get(command) ?? []
    expect(today.has(command), command).toBe(true)
    expect(now.filter(isOption), command).toEqual(expect.arrayContaining(words.filter(isOption)))
    expect(now.filter(isNeeded).length, command).toBeLessThanOrEqual(words.filter(isNeeded).length)
  }
})
