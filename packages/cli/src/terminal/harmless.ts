/** Characters that end a line, steer a terminal or turn the direction of the text around them. A tab does none of that. */
const STEERING = /[^\P{Cc}\t]|[\u2028\u2029\u202a-\u202e\u2066-\u2069]/gu
const SHORT_FORMS: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r' }

/** Writes the characters that could break a line or steer a terminal as JSON does, so the result is also valid inside a JSON string. */
export function harmless(text: string): string {
  return text.replace(STEERING, (one) => SHORT_FORMS[one] ?? `\\u${one.charCodeAt(0).toString(16).padStart(4, '0')}`)
}

/** Keeps the line breaks of a text, and makes each of its lines harmless. */
export const harmlessLines = (text: string): readonly string[] => text.split(/\r?\n/).map(harmless)
