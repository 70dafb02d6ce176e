import { expect, test } from 'vitest'
import { LONG, openHome, startIn } from '../durable-nodes.ts'

test.runIf(process.platform === 'linux')(
  'a node that gets SIGPWR and SIGTERM at once drains once, as its host goes down',
  LONG,
  async () => {
    const node = await startIn(await openHome(), 'run', 'kv', '--durable')
    await node.prints('kv runs here')
    // Of the signals that wait for a process, the kernel gives it SIGTERM first.
    for (const signal of ['SIGSTOP', 'SIGPWR', 'SIGTERM'] as const) node.child.kill(signal)
    expect(await node.stop('SIGCONT')).toEqual([0, null])
    expect(node.printed().match(/the host is shutting down|kv stays on this disk/g)).toEqual([
      'the host is shutting down',
      'kv stays on this disk',
    ])
  },
)
