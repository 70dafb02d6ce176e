import { checkObject, codeOf, disposable, messageOf } from '@dwcp/base'
import type { DwcpNode, MigrationTrace, OperationTrace } from '@dwcp/core'
import type { Context, Span } from '@opentelemetry/api'
import { listen } from './channels.js'

const TRACEPARENT = /^[\da-f]{2}-([\da-f]{32})-([\da-f]{16})-([\da-f]{2})/
/** A migration that fails never arrives, so its context must be forgotten some time. */
const MAX_ANNOUNCED = 1024

/**
 * Makes one OpenTelemetry trace of each migration, until the result is disposed. The source has the span `migrate` with one for each
 * phase, and a target that traces too adds `receive`. The parent is the `trace` of the operation that has ordered the migration, or else
 * the active span.
 *
 * @throws if `@opentelemetry/api` is not installed.
 */
export async function traceMigrations(node: DwcpNode): Promise<Disposable> {
  checkObject('node', node, 'migrate')
  const { context, ROOT_CONTEXT, SpanKind, SpanStatusCode, trace } = await import('@opentelemetry/api')
  const tracer = trace.getTracer('@dwcp/telemetry')
  const { id } = node
  const contextOf = (traceparent = ''): Context | undefined => {
    const [, traceId, spanId = '', flags = ''] = TRACEPARENT.exec(traceparent) ?? []
    if (traceId === undefined) return undefined
    return trace.setSpanContext(ROOT_CONTEXT, { traceId, spanId, traceFlags: Number.parseInt(flags, 16), isRemote: true })
  }
  const attributesOf = (workload: string, from: string, to: string) => ({
    'dwcp.node': id,
    'dwcp.workload': workload,
    'dwcp.from': from,
    'dwcp.to': to,
  })
  const ordered = new Map<string, OperationTrace>()
  const announced = new Map<string, { readonly traceparent: string; readonly from: string | undefined; readonly startTime: number }>()
  const spans = new WeakMap<MigrationTrace, Span>()

  const listeners = [
    listen('tracing:dwcp:operation:start', id, (call) => {
      const { operation, principal, trace: traceparent, workload } = call
      if (traceparent === undefined || workload === undefined) return
      if (operation.endsWith('migrate')) ordered.set(workload, call)
      if (operation !== 'peer.trace') return
      if (announced.size === MAX_ANNOUNCED) announced.clear()
      announced.set(workload, { traceparent, from: principal?.nodeId, startTime: Date.now() })
    }),
    listen('tracing:dwcp:operation:asyncEnd', id, (call) => {
      if (ordered.get(call.workload ?? '') === call) ordered.delete(call.workload ?? '')
    }),
    listen('tracing:dwcp:migration:start', id, (migration) => {
      const { to, workload } = migration
      const options = { kind: SpanKind.CLIENT, attributes: attributesOf(workload, id, to), startTime: Date.now() }
      const span = tracer.startSpan('migrate', options, contextOf(ordered.get(workload)?.trace) ?? context.active())
      const { spanId, traceFlags, traceId } = span.spanContext()
      spans.set(migration, span)
      if (span.isRecording()) migration.trace = `00-${traceId}-${spanId}-${traceFlags.toString(16).padStart(2, '0')}`
    }),
    listen('tracing:dwcp:migration:asyncEnd', id, (migration) => {
      const { error, phases, result } = migration
      const span = spans.get(migration)
      const endTime = Date.now()
      const endMs = performance.now()
      if (span === undefined) return
      const timeOf = (at: number): number => endTime - endMs + (phases[at]?.startMs ?? endMs)
      for (const [at, { phase }] of phases.entries())
        if (phase !== 'done') tracer.startSpan(phase, { startTime: timeOf(at) }, trace.setSpan(ROOT_CONTEXT, span)).end(timeOf(at + 1))
      if (result === undefined)
        span.setAttribute('error.type', codeOf(error)).setStatus({ code: SpanStatusCode.ERROR, message: messageOf(error) })
      else span.setAttributes({ 'dwcp.paused_ms': result.pausedMs, 'dwcp.raw_bytes': result.rawBytes, 'dwcp.wire_bytes': result.wireBytes })
      span.end(endTime)
    }),
    listen('dwcp:arrival', id, ({ from, workload }) => {
      const known = announced.get(workload)
      announced.delete(workload)
      if (known?.from !== from) return
      const options = { kind: SpanKind.SERVER, attributes: attributesOf(workload, from, id), startTime: known.startTime }
      tracer.startSpan('receive', options, contextOf(known.traceparent)).end(Date.now())
    }),
  ]
  return disposable(() => {
    for (const listener of listeners) listener[Symbol.dispose]()
  })
}
