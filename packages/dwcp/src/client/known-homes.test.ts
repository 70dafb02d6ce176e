import { unlessAborted } from '@dwcp/base'
import { expect, test } from 'vitest'
import { KnownHomes } from './known-homes.js'

const AT = { host: '192.0.2.1', port: 7400 }

/** A dial to the node "a" that lasts until `answer` is settled. */
function dialling() {
  const known = new KnownHomes(() => undefined)
  const answer = Promise.withResolvers<string>()
  const closing = new AbortController()
  const tried: string[] = []
  const result = known.dial('a', closing.signal, (homes, signal) => {
    tried.push(homes.map(({ name }) => name).join())
    return unlessAborted(signal, answer.promise)
  })
  const tell = (node: string, home: string): Promise<void> => {
    known.learn({ kind: 'homes', node, homes: [{ name: home, address: AT }] })
    return new Promise((resolve) => setImmediate(resolve))
  }
  return { answer, closing, result, tell, tried }
}

test('a dial begins anew for a new home, but not for one that it has tried or that is another node’s', async () => {
  const { answer, result, tell, tried } = dialling()
  for (const home of ['stale', 'fresh', 'stale', 'fresh']) await tell('a', home)
  await tell('b', 'other')
  answer.resolve('link')
  expect([await result, tried]).toEqual(['link', ['', 'stale', 'fresh']])
})

test('a dial begins anew four times at most, and then fails with its own error', async () => {
  const { answer, result, tell, tried } = dialling()
  for (const home of '12345') await tell('a', home)
  answer.reject(new Error('silent'))
  await expect(result).rejects.toThrow('silent')
  expect(tried).toEqual(['', '1', '2', '3', '4'])
})

test('a dial ends with its client', async () => {
  const { closing, result } = dialling()
  closing.abort(new Error('closed'))
  await expect(result).rejects.toThrow('closed')
})

test('a home is dialled where the user has said that it is, and only two are kept', () => {
  const given = { host: 'east.example', port: 7400 }
  const known = new KnownHomes((node) => (node === 'east' ? given : undefined))
  known.learn({ kind: 'homes', node: 'a', homes: ['east', 'west', 'north'].map((name) => ({ name, address: AT })) })
  expect(known.of('a')).toEqual([
    { name: 'east', address: given },
    { name: 'west', address: AT },
  ])
})
