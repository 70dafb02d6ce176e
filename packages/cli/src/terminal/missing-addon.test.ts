import { expect, test } from 'vitest'
import { missingAddonText } from './missing-addon.ts'

test('a missing addon is told in one line, and nothing else is', () => {
  const reason = 'no addon: No native build was found for platform=linux arch=x64'
  expect(missingAddonText({ kind: 'js', reason, isAddonMissing: true })).toBe(
    `${reason}. JavaScript serves, slower: "dwcp doctor" says what to do`,
  )
  expect(missingAddonText({ kind: 'js', reason: 'socket options by descriptor exist on Linux only' })).toBeUndefined()
  expect(missingAddonText({ kind: 'native', reason: 'socket options by descriptor' })).toBeUndefined()
})
