import { expect, test } from 'vitest'
import { buildClass, Host } from './host.ts'
import { compare } from './web/compare.ts'
import { subjects } from './web/subjects.ts'

const host = new Host(await buildClass('web'))

test.each(Object.entries(subjects))('random calls of %s come out as in Node', async (name, subject) => {
  expect(await compare(host, name, subject, 200)).toBe(0)
})
