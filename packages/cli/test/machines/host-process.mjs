// A member of a group that runs machines, and carries out the operations that its parent sends.
import { startNode } from '@dwcp/core'

const node = await startNode({ ...JSON.parse(process.argv[2]), plaintext: true })
process.on('message', ({ number, operation, args }) => {
  void node.operations.call(operation, args).then(
    (result) => process.send({ number, result }),
    (error) => process.send({ number, error: `${error.code} ${error.message}` }),
  )
})
process.on('disconnect', () => process.exit())
process.send({ number: 0, result: node.address.port })
