import { createCipheriv, randomBytes } from 'node:crypto'
import { expect, test } from 'vitest'
import { SecretRandom } from './secret-random.ts'

test('draws of any lengths give the key stream, also when its state is restored between them', () => {
  const key = randomBytes(32)
  const lengths = [1, 0, 511, 1, 1, 513, 16, 3000, 7, 505, 1]
  const stream = createCipheriv('aes-256-ctr', key, Buffer.alloc(16)).update(Buffer.alloc(lengths.reduce((sum, one) => sum + one)))
  for (const restoredAt of [-1, 1, 6]) {
    let random = new SecretRandom({ key, position: 0 })
    const drawn = lengths.map((length, index) => {
      if (index === restoredAt) random = new SecretRandom(random.state())
      const bytes = Buffer.alloc(length, 9)
      random.fill(bytes)
      return bytes
    })
    expect(Buffer.concat(drawn).equals(stream)).toBe(true)
  }
})
