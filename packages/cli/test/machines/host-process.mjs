// A member of a group that runs machines, and carries out the operations that its parent sends.
import { appendFileSync } from 'node:fs'
import { startNode } from '@dwcp/core'
import { armTrap } from './pause-trap.mjs'

const { logFile, ...options } = JSON.parse(process.argv[2])
const plain = (_key, value) => (value instanceof Error || typeof value === 'bigint' ? String(value) : value)
const log = (fields, message) => appendFileSync(logFile, `${new Date().toISOString()} ${message} ${JSON.stringify(fields, plain)}\n`)
const logger = { debug: () => undefined, info: log, warn: log, error: log }
const node = await startNode({ plaintext: true, ...options, ...(logFile && { logger }) })
// The oracle of durable machines must find a guest whose frames do not wait at the gate.
if (process.env['DWCP_DURABLE_PLANT'] === 'gate')
  setInterval(() => {
    if (node.workloads().some(({ state }) => state === 'running')) node.workload('guest', 'qemu').cable.gate = () => undefined
  }, 100)
process.on('message', ({ number, operation, args }) => {
  void (operation === 'trap' ? armTrap(args) : node.operations.call(operation, args)).then(
    (result) => process.send({ number, result }),
    (error) => process.send({ number, error: `${error.code} ${error.message}` }),
  )
})
process.on('disconnect', () => process.exit())
process.send({ number: 0, result: node.address.port })
