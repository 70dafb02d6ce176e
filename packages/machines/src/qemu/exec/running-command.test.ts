// The test holds the guest's end of each connection.
import { buffer } from 'node:stream/consumers'
import { expect, test } from 'vitest'
import { InnerSocket } from '../../network/inner-socket.ts'
import { RunningCommand } from './running-command.ts'

const { signal } = new AbortController()

function begin(command: readonly string[] = ['cat']): { started: Promise<RunningCommand>; ends: InnerSocket[] } {
  const ends: InnerSocket[] = []
  const connect = (): InnerSocket => {
    const [own, guests] = InnerSocket.pair()
    ends.push(guests.on('error', () => undefined))
    return own
  }
  return { started: RunningCommand.start('app', connect, { command }, signal), ends }
}

async function running(): Promise<{ command: RunningCommand } & Record<'control' | 'out' | 'err', InnerSocket>> {
  const { ends, started } = begin()
  ends[0]?.write('ready\n\nstarted\n')
  const command = await started
  const [control, out, err] = ends
  if (!control || !out || !err) throw new Error('a connection is missing')
  control.read(control.readableLength)
  return { command, control, out, err }
}

test('a repeated read gives the same answer, and the status comes only after all output', async () => {
  const { command, control, err, out } = await running()
  control.write('exit 3\n')
  out.write('one')
  const first = await command.read(0, 5000, signal)
  expect(first).toEqual({ stdout: Buffer.from('one'), stderr: Buffer.alloc(0), next: 1 })
  out.end('two')
  err.end()
  expect(await command.read(0, 5000, signal)).toBe(first)
  expect(String((await command.read(1, 5000, signal)).stdout)).toBe('two')
  expect(await command.read(2, 5000, signal)).toMatchObject({ exitCode: 3 })
  await expect(command.read(0, 0, signal)).rejects.toThrow('goes on from 3')
})

test('output that is cut off is an error, even after the status', async () => {
  const { command, control, err, out } = await running()
  control.write('exit 0\n')
  err.end()
  out.resetAndDestroy()
  await expect(command.read(0, 5000, signal)).rejects.toThrow('outcome is not known')
})

test('input is taken once, without a gap, and only when there is room', async () => {
  const { command, control } = await running()
  const piece = Buffer.alloc(96 << 10, 1)
  expect(await command.write(0, piece, false, signal)).toBe(piece.length)
  expect(await command.write(0, piece, false, signal)).toBe(piece.length)
  await expect(command.write(piece.length + 1, piece, false, signal)).rejects.toThrow('goes on at')
  await expect(command.write(piece.length, piece, false, AbortSignal.timeout(20))).rejects.toThrow('timeout')
  const taken = buffer(control.iterator({ destroyOnReturn: false }))
  await command.write(piece.length, piece, true, signal)
  expect(await taken).toHaveLength(2 * piece.length)
})

test('a guest without an agent is told to start anew, and a command that is too long is refused', async () => {
  const { ends, started } = begin()
  ends[0]?.resetAndDestroy()
  await expect(started).rejects.toThrow('needs a new start')
  await expect(begin(['x'.repeat(101 << 10)]).started).rejects.toThrow('100 KiB')
})
