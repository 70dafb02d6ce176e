// A node in a process of its own. It keeps telling its parent what it sees, and writes the keys that the parent sends.
import { startNode } from '@dwcp/core'
import { openIdentity, openTrustStore } from '@dwcp/core/security'

const options = JSON.parse(process.argv[2])
const node = await startNode({ ...options, tls: await openIdentity(options.membership), trust: await openTrustStore(options.membership) })
const map = node.state.map('written')
const flushed = []
process.once('disconnect', () => process.exit())
process.on('message', (/** @type {string} */ key) => {
  map.set(key, node.id)
  void node.state.flush().then(() => flushed.push(key))
})
setInterval(() => {
  const alive = node.fleet.nodes().flatMap(({ id, state }) => (state === 'alive' ? [id] : []))
  const suspect = node.fleet.nodes().flatMap(({ id, state }) => (state === 'suspect' ? [id] : []))
  process.send({ alive, suspect, entries: Object.fromEntries(map.entries()), flushed })
}, 100)
