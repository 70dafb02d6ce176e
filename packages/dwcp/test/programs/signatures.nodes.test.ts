// OpenSSL signs with randomness of its own, so whatever runs a call again has to give it the same signature.
import { cpSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { testProgram } from '../../src/entries/testing.ts'
import { openStage } from '../client/stage.ts'
import { buildSource } from './exports.ts'
import { SIGNER, type Signer } from './signer.ts'

describe.each([false, true])('a class that signs (sleeps: %s)', { timeout: 60_000 }, async (sleeps) => {
  const module = await buildSource(SIGNER, sleeps)

  test('keeps its signatures when a later call is undone, in a dry run, and after a crash', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'dwcp-signatures-'))
    onTestFinished(() => rmSync(folder, { recursive: true }))
    const stage = openStage()
    const node = await stage.node('a', { dataDirectory: join(folder, 'first') })
    await node.run(module, { id: 'signer', durable: true })
    const signer = node.program<Signer>('signer', 'ann')
    const signatures = [await signer.sign(), await signer.sign()]
    await expect(signer.signAndFail()).rejects.toThrow('stopped')
    signatures.push(await signer.sign())
    expect([new Set(signatures).size, await signer.verified()]).toEqual([3, signatures])
    await node.operations.call('upgrade', { workload: 'signer', module: Buffer.from(module).toString('base64'), dryRun: true })
    // The files of a running node are what a crash leaves.
    cpSync(join(folder, 'first'), join(folder, 'copy'), { recursive: true, filter: (path) => !/\.sock$|lock$/.test(path) })
    await node.close()
    const replayed = await stage.node('a', { dataDirectory: join(folder, 'copy') })
    expect(await replayed.program<Signer>('signer', 'ann').verified()).toEqual(signatures)
  })

  test('keeps them in a test too', async () => {
    const program = await testProgram<Signer>(module)
    const signatures = [await program.main.sign()]
    await expect(program.main.signAndFail()).rejects.toThrow('stopped')
    signatures.push(await program.main.sign())
    await expect(program.main.signAndFail()).rejects.toThrow('stopped')
    expect(await program.main.verified()).toEqual(signatures)
  })
})
