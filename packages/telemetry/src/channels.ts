import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { disposable } from '@dwcp/base'
import type { AnswerEvent, ArrivalEvent, MigrationTrace, OperationTrace } from '@dwcp/core'

type Events = { 'dwcp:answer': AnswerEvent; 'dwcp:arrival': ArrivalEvent; 'dwcp:sockets': { gateway: string; open: number } } & Record<
  Traced<'migration'>,
  MigrationTrace
> &
  Record<Traced<'operation'>, OperationTrace>
type Traced<Name extends string> = `tracing:dwcp:${Name}:${'start' | 'asyncEnd'}`

/** Hears what one node publishes on a diagnostics channel, which carries the events of all nodes of the process. */
export function listen<Name extends keyof Events>(name: Name, node: string, hear: (event: Events[Name]) => void): Disposable {
  const isOwn = (event: unknown): event is Events[Name] =>
    typeof event === 'object' && event !== null && 'node' in event && event.node === node
  const listener = (event: unknown): void => void (isOwn(event) && hear(event))
  subscribe(name, listener)
  return disposable(() => unsubscribe(name, listener))
}
