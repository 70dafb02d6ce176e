// Tests that what the user docs of the last release show is still there. At a release, `DWCP_IS_RELEASE=1` writes the list anew.
import { writeFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { createProgram } from '../packages/cli/src/program.ts'
import { publicApi } from './public-api.mjs'
import { listOf, RELEASED_LIST, readReleased } from './released-list.mjs'
import { shownWords } from './user-docs.mjs'
import { startWholeNode } from './whole-node.ts'
import { root } from './workspace.mjs'

type Line = readonly [subject: string, words: readonly string[]]

/** Gives each command with its flags, and with each number of arguments that it takes. */
function commandsOf(command: ReturnType<typeof createProgram>['commands'][number], path = command.name()): readonly Line[] {
  const flags = command.options.flatMap(({ long, short }) => [long ?? [], short ?? []].flat())
  const needed = command.registeredArguments.filter(({ required }) => required).length
  const counts = Array.from({ length: command.registeredArguments.length + 1 }, (_, count) => `arguments=${count}`).slice(needed)
  return [[`command ${path}`, [...flags, ...counts]], ...command.commands.flatMap((one) => commandsOf(one, `${path} ${one.name()}`))]
}

async function operationsAndRoutes(): Promise<readonly Line[]> {
  await using whole = await startWholeNode()
  const { paths } = (await (await fetch(`${whole.api.url}/openapi.json`)).json()) as { paths: Record<string, object> }
  return [
    ...whole.node.operations.list().map(({ name, args }): Line => [`operation ${name}`, Object.keys(Reflect.get(args, 'entries'))]),
    ...Object.entries(paths).flatMap(([path, methods]) =>
      Object.keys(methods).map((one): Line => [`route ${one.toUpperCase()} ${path}`, []]),
    ),
  ]
}

test('each name, command, flag, operation and route that the docs of the last release show is still there', async () => {
  const imports = publicApi().map(({ specifier, names }): Line => [`import ${specifier}`, names.map(({ name }) => name)])
  const today = new Map([...imports, ...commandsOf(createProgram('')), ...(await operationsAndRoutes())])
  if (process.env['DWCP_IS_RELEASE'] === '1') writeFileSync(RELEASED_LIST, listOf(today, shownWords(root)))
  const released = readReleased()
  const gone = [...released].flatMap(([subject, words]) =>
    today.has(subject) ? words.filter((word) => !today.get(subject)?.includes(word)).map((word) => `${subject}: ${word}`) : [subject],
  )
  expect(gone).toEqual([])
  expect(new Set([...released.keys()].map((subject) => subject.split(' ')[0]))).toEqual(
    new Set(['command', 'import', 'operation', 'route']),
  )
})
