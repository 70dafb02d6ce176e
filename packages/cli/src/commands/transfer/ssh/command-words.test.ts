import { expect, test } from 'vitest'
import { wordsOf } from './command-words.ts'

test.each([
  ['ssh', ['ssh']],
  [' ssh  -p 22 ', ['ssh', '-p', '22']],
  [`ssh -i '/my keys/id'`, ['ssh', '-i', '/my keys/id']],
  [`'/my keys/ssh' -v`, ['/my keys/ssh', '-v']],
  [`ssh -o ProxyCommand="ssh -W '%h:%p' jump"`, ['ssh', '-o', `ProxyCommand=ssh -W '%h:%p' jump`]],
  [`/home/o'brien/ssh -i /home/o'brien/id`, [`/home/o'brien/ssh`, '-i', `/home/o'brien/id`]],
  [`ssh -i "half`, ['ssh', '-i', '"half']],
  [`ssh ''`, ['ssh', '']],
])('%s', (command, words) => {
  expect(wordsOf(command)).toEqual(words)
})
