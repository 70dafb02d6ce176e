// The worker, which is the only place where Automerge is loaded. An error that is not caught ends it, and the next call starts another.
import { parentPort, workerData } from 'node:worker_threads'
import { loadAutomerge } from './bounded-automerge.js'
import { MergedDocument } from './merged-document.js'
import type { Step } from './steps.js'

const documents = new Map<string, MergedDocument>()

void loadAutomerge(workerData.memoryBytes).then(() => {
  parentPort?.on('message', ({ name, step }: { readonly name: string; readonly step: Step }) => {
    const document = documents.get(name) ?? new MergedDocument(workerData.self)
    documents.set(name, document)
    parentPort?.postMessage(document.take(step), [])
  })
})
