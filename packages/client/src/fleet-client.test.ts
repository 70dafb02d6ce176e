// The compiler checks this file with the package. Each marked line must be an error.
import { expect, expectTypeOf, test } from 'vitest'
import { connect, type DryRun, type FleetClient, isFleetError, type MigrationProgress, type WorkloadStatusName } from './index.ts'

async function mistakes(fleet: FleetClient, error: unknown): Promise<unknown> {
  const db = fleet.machines.get('db')
  // @ts-expect-error a misspelt operation
  await fleet.call('snapshot.tkae', { workload: 'db' })
  // @ts-expect-error a wrong argument
  await fleet.call('snapshot.take', { machine: 7 })
  // @ts-expect-error no arguments
  await fleet.call('snapshot.take')
  // @ts-expect-error an argument where there are none
  await fleet.call('fleet', { node: 'a' })
  // @ts-expect-error a dry run of an operation that has none
  await fleet.call('pause', { workload: 'db', dryRun: true })
  // @ts-expect-error a misspelt key of a spec
  await fleet.call('spec.apply', { specs: [{ kind: 'node', name: 'a', drian: true }] })
  // @ts-expect-error a misspelt option
  await fleet.machines.create({ name: 'db', memroy: '2GiB' })
  // @ts-expect-error a misspelt option within another
  await fleet.machines.create({ name: 'db', durable: { replica: 1 } })
  // @ts-expect-error a misspelt demand
  await fleet.programs.create({ name: 'db', program: 'kv', demand: { cpuMili: 1 } })
  // @ts-expect-error no program
  await fleet.programs.create({ name: 'db' })
  // @ts-expect-error neither a key nor a prefix
  await fleet.call('kv.delete', {})
  // @ts-expect-error a misspelt kind of spec
  await fleet.call('spec.wait', { specs: [{ kind: 'worklod', name: 'db' }] })
  // @ts-expect-error a misspelt listener
  await db.migrate('west', { onProgres: () => undefined })
  // @ts-expect-error progress of an operation that sends none
  await db.pause({ onProgress: () => undefined })
  // @ts-expect-error a misspelt phase
  await db.migrate('west', { onProgress: ({ phase }) => phase === 'coping' })
  // @ts-expect-error a misspelt status
  await db.waitFor('runing')
  // @ts-expect-error a misspelt option of the client
  connect({ urls: [], timeout: 5 })
  // @ts-expect-error a misspelt kind of event
  for await (const event of fleet.events()) if (event.kind === 'failover') break
  return [
    // @ts-expect-error a misspelt status in a result
    (await fleet.call('run-machine', { machine: 'db' })).status === 'runing',
    // @ts-expect-error a misspelt status of a spec
    (await fleet.call('spec.list')).specs[0]?.status === 'runing',
    // @ts-expect-error a misspelt code
    isFleetError(error, 'ERR_CORE_NO_ROM'),
    // @ts-expect-error a misspelt reason
    isFleetError(error, 'ERR_CORE_ADDRESS') && error.details.reason === 'allready-there',
    // @ts-expect-error a misspelt code in a comparison
    isFleetError(error) && error.code === 'ERR_CORE_NO_ROM',
  ]
}

async function uses(fleet: FleetClient, signal: AbortSignal | undefined): Promise<void> {
  expectTypeOf(await fleet.call('end', { workload: 'db', dryRun: true })).toEqualTypeOf<DryRun>()
  expectTypeOf(await fleet.call('end', { workload: 'db' })).toEqualTypeOf<null>()
  expectTypeOf(await fleet.call('end', { workload: 'db', dryRun: signal === undefined })).toEqualTypeOf<DryRun | null>()
  expectTypeOf(await fleet.machines.get('db').status({ signal })).toEqualTypeOf<WorkloadStatusName>()
  expectTypeOf((await fleet.call('kv.range', { key: 'k' })).entries[0]?.value).toEqualTypeOf<string | undefined>()
  await fleet.call('spec.apply', { specs: [{ kind: 'node', name: 'a', drain: true }] })
  await fleet.call('migrate', { workload: 'db', to: 'b' }, { onEvent: (event) => expectTypeOf(event).toEqualTypeOf<MigrationProgress>() })
}

test('a client that is closed refuses each call, also those that only the compiler looks at', async () => {
  const fleet = connect({ urls: 'http://127.0.0.1:7480' })
  await fleet.close()
  await expect(mistakes(fleet, undefined)).rejects.toMatchObject({ code: 'ERR_CLIENT_CLOSED' })
  await expect(uses(fleet, undefined)).rejects.toMatchObject({ code: 'ERR_CLIENT_CLOSED' })
})

test('connect refuses an unknown option, a wrong time, no URL, and a token without TLS', () => {
  expect(() => connect({ urls: 'http://localhost', timeout: 5 } as never)).toThrow('has no option "timeout"')
  expect(() => connect({ urls: 'http://localhost', timeoutMs: 0 })).toThrow('"timeoutMs" must be')
  expect(() => connect({ urls: [] })).toThrow('at least one URL')
  expect(() => connect({ urls: ['http://localhost', 'http://east.example'], token: 't' })).toThrow('without TLS')
})
