// A node with the QEMU driver, which its parent controls. When a machine has arrived, the node waits for its parent before it goes on, so
// that the parent can compare both copies or cause a fault while neither runs.
import { once } from 'node:events'
import { join } from 'node:path'
import { startNode } from '@dwcp/core'
import { createQemuDriver } from '@dwcp/core/machines'

const { definitions, ...options } = JSON.parse(process.argv[2])
const driver = createQemuDriver({ definitions, directory: join(options.dataDirectory, 'machines') })

/** Returns an object that is `inner`, apart from these members. */
const overriding = (inner, members) =>
  new Proxy(inner, { get: (_, key) => members[key] ?? (typeof inner[key] === 'function' ? inner[key].bind(inner) : inner[key]) })

function target() {
  const inner = driver.target()
  return overriding(inner, {
    async import(chunks) {
      const digest = await inner.import(chunks)
      process.send({ event: 'arrived' })
      await once(process, 'compared')
      return digest
    },
  })
}

const node = await startNode({ ...options, plaintext: true, drivers: [overriding(driver, { target })] })
let cancel = new AbortController()
const methods = {
  run: () => node.run({ kind: 'qemu', machine: 'guest' }, { id: 'guest' }),
  prepare({ to }) {
    cancel = new AbortController()
    const onProgress = ({ rawBytes }) => void (rawBytes > 0 && process.send({ event: 'warming' }))
    return node.migrate('guest', to, { prepare: true, signal: cancel.signal, onProgress })
  },
  unprepare: () => node.operations.call('undrain'),
  migrate({ to, inPause }) {
    cancel = new AbortController()
    const onProgress = ({ phase, rawBytes }) => {
      process.send({ event: 'progress', phase, rawBytes })
      if (phase === 'stopped' && inPause !== undefined) void methods[inPause]()
    }
    // The comparison lengthens the pause, and the host may be busy.
    return node.migrate('guest', to, { downtimeMs: 2_000, exceedDowntime: true, signal: cancel.signal, onProgress })
  },
  async cancel() {
    cancel.abort(new Error('cancelled by the test'))
    await methods.unprepare()
  },
  die: async () => process.kill(process.pid, 'SIGKILL'),
  compared: async () => process.emit('compared'),
  state: async () => node.workloads().find(({ id }) => id === 'guest')?.state,
}
process.on('message', ({ number, method, argument }) =>
  methods[method](argument).then(
    (result) => process.send({ event: number, result }),
    (error) => process.send({ event: number, error: `${error.code} ${error.message}` }),
  ),
)
process.on('disconnect', () => process.exit())
process.send({ event: 'ready', port: node.address.port })
