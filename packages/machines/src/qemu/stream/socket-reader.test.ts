import { once } from 'node:events'
import { Socket } from 'node:net'
import { expect, test } from 'vitest'
import { SocketReader } from './socket-reader.ts'

test.each(['before', 'after'])('a read fails, and does not wait, if the socket closes %s its reader is made', async (when) => {
  const socket = new Socket().destroy()
  if (when === 'before') await once(socket, 'close')
  await expect(new SocketReader(socket).read(1)).rejects.toThrow('ended early')
})
