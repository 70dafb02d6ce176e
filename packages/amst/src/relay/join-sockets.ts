import type { Socket } from 'node:net'
import type { Clock } from '@dwcp/interface'
import { descriptorOf, setCongestionControl, setNotSentLowWater } from '@dwcp/native-rdma/internal/socket'
import { isFar } from '../streams/path-mode.js'

/** How long the rest may take once one end has finished. No stream of a session stays half closed on purpose. */
const LINGER_MS = 10_000
/** How much may wait unsent in the kernel. More would only cost memory, and delay the messages behind it. */
const NOT_SENT_BYTES = 131_072
/** After this long the kernel finds out whether a silent end still knows the connection. */
const KEEP_ALIVE_MS = 60_000

/** Copies bytes between two connections until both are closed. One is read only as fast as the other takes its bytes. */
export function joinSockets(one: Socket, other: Socket, clock: Clock): void {
  let linger: Disposable | undefined
  const finish = (): void => {
    if (one.destroyed && other.destroyed) return linger?.[Symbol.dispose]()
    linger ??= clock.after(LINGER_MS, () => {
      one.destroy()
      other.destroy()
    })
  }
  for (const [from, to] of [
    [one, other],
    [other, one],
  ] as const) {
    tune(from)
    from.allowHalfOpen = true
    from.once('end', finish).once('close', () => {
      to.destroySoon()
      finish()
    })
    from.pipe(to)
  }
}

function tune(socket: Socket): void {
  socket.setKeepAlive(true, KEEP_ALIVE_MS)
  const descriptor = descriptorOf(socket)
  if (descriptor === undefined) return
  setNotSentLowWater(descriptor, NOT_SENT_BYTES)
  if (isFar(socket)) setCongestionControl(descriptor, 'bbr')
}
