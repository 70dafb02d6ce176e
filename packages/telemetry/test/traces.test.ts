import { loadWorkload } from '@dwcp/core/samples'
import { SpanStatusCode, trace } from '@opentelemetry/api'
import { InMemorySpanExporter, NodeTracerProvider, SimpleSpanProcessor } from '@opentelemetry/sdk-trace-node'
import { expect, onTestFinished, test, vi } from 'vitest'
import { traceMigrations } from '../src/index.ts'
import { startPair } from './nodes.ts'

test('a migration is one trace across both nodes, under the trace of its order, and a failed one says why', async () => {
  const exporter = new InMemorySpanExporter()
  trace.setGlobalTracerProvider(new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] }))
  onTestFinished(() => trace.disable())
  const [a, b] = await startPair()
  using _source = await traceMigrations(a)
  using _target = await traceMigrations(b)
  await a.run(await loadWorkload('kv'), { id: 'store' })
  const spanNamed = (name: string) => vi.waitUntil(() => exporter.getFinishedSpans().find((span) => span.name === name), 30_000)

  const traceId = '4bf92f3577b34da6a3ce929d0e0e4736'
  const parent = '00f067aa0ba902b7'
  await b.operations.call('fleet-migrate', { workload: 'store', to: 'b' }, { trace: `00-${traceId}-${parent}-01` })
  const migrate = await spanNamed('migrate')
  const receive = await spanNamed('receive')
  const copying = await spanNamed('copying')
  expect(new Set(exporter.getFinishedSpans().map((span) => span.spanContext().traceId))).toEqual(new Set([traceId]))
  const { spanId } = migrate.spanContext()
  expect([migrate, receive, copying].map((span) => span.parentSpanContext?.spanId)).toEqual([parent, spanId, spanId])
  expect([migrate, receive].map(({ attributes }) => attributes['dwcp.node'])).toEqual(['a', 'b'])

  exporter.reset()
  a.fleet.setDraining(true)
  await expect(b.migrate('store', 'a')).rejects.toThrow('draining')
  const failed = await spanNamed('migrate')
  expect([failed.status.code, failed.parentSpanContext]).toEqual([SpanStatusCode.ERROR, undefined])
})
