// A member of a group that runs machines, and carries out the operations that its parent sends.
import { appendFileSync } from 'node:fs'
import { startNode } from '@dwcp/core'
import { armTrap } from './pause-trap.mjs'

const { logFile, ...options } = JSON.parse(process.argv[2])
const plain = (_key, value) => (value instanceof Error || typeof value === 'bigint' ? String(value) : value)
const log = (fields, message) => appendFileSync(logFile, `${new Date().toISOString()} ${message} ${JSON.stringify(fields, plain)}\n`)
const logger = { debug: () => undefined, info: log, warn: log, error: log }
const node = await startNode({ ...options, ...(logFile && { logger }), plaintext: true })
process.on('message', ({ number, operation, args }) => {
  void (operation === 'trap' ? armTrap(args) : node.operations.call(operation, args)).then(
    (result) => process.send({ number, result }),
    (error) => process.send({ number, error: `${error.code} ${error.message}` }),
  )
})
process.on('disconnect', () => process.exit())
process.send({ number: 0, result: node.address.port })
