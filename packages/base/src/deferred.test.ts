import { expect, test } from 'vitest'
import { Deferred } from './deferred.ts'

test('a deferred promise settles as it is told, once', async () => {
  const kept = new Deferred<number>()
  const broken = new Deferred()
  kept.resolve(1)
  kept.resolve(2)
  broken.reject(new Error('no'))
  await expect(kept.promise).resolves.toBe(1)
  await expect(broken.promise).rejects.toThrow('no')
})
