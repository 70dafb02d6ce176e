import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, writeSync } from 'node:fs'
import { expect, onTestFinished, test } from 'vitest'
import { borrowDescriptor } from './borrow-descriptor.js'
import { pipeBackend } from './pipe.js'

test.runIf(process.platform === 'linux' && pipeBackend().kind === 'native')('copies a descriptor that a child has open', async () => {
  const child = spawn('cat')
  onTestFinished(() => void child.kill())
  const copy = borrowDescriptor(child.pid ?? 0, 1) ?? -1
  writeSync(copy, 'through its output')
  closeSync(copy)
  expect(String(await once(child.stdout, 'data'))).toBe('through its output')
  expect(borrowDescriptor(child.pid ?? 0, 999)).toBeUndefined()
})
