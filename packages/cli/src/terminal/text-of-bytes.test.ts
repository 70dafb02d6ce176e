import { expect, test } from 'vitest'
import { asText } from './text-of-bytes.js'

test.each(['', 'a\tb\n', 'host=10.0.0.1\r\nport=80\r\n'])('%j is text', (text) => {
  expect(asText(Buffer.from(text))).toBe(text)
})

test.each(['paid\rowed', 'a\r', '\u001b[2J', '\0'])('%j is no text, since a terminal would not show it as it is', (text) => {
  expect(asText(Buffer.from(text))).toBeUndefined()
})
