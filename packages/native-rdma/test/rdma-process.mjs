// Another process with an endpoint. It runs each function that its parent sends with `state`, and sends the result back.
import { runInThisContext } from 'node:vm'
import { openRdma, probeRdma } from '../dist/rdma.js'

const state = { openRdma, probeRdma }

async function answer({ source, args }) {
  try {
    process.send({ value: await runInThisContext(`(${source})`)(state, ...args) })
  } catch (error) {
    process.send({ error: { code: error.code, message: error.message } })
  }
}

process.on('message', (question) => void answer(question))
process.on('disconnect', () => process.exit())
