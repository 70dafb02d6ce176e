import { mkdtemp, open, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileSource, pipeBackend } from '@dwcp/native-rdma/internal/pipe'
import { expect, onTestFinished, test } from 'vitest'
import { BaselineFiles } from './baseline-files.ts'

test.runIf(pipeBackend().kind === 'native')('a machine that is forgotten before its baseline has begun leaves no memory', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'dwcp-baselines-'))
  onTestFinished(() => rm(directory, { recursive: true }))
  await using memory = await open(join(directory, 'guest'), 'w+')
  await memory.write(Buffer.alloc(4096, 7))
  const baselines = new BaselineFiles(directory)
  const plans = ['kept', 'deleted'].map((id) => baselines.plan(id))
  await baselines.forget(['deleted'])
  for (const keep of plans) await keep({ pages: Uint32Array.of(0), source: fileSource(memory.fd, 0) }, new AbortController().signal)
  expect(['kept', 'deleted'].map((id) => baselines.find(id) !== undefined)).toEqual([true, false])
})
