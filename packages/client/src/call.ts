import type { DryRun } from './described.js'
import { checkOptions, refusal, uniformError } from './errors.js'
import { linkedTo } from './linked-to.js'
import { type Operations, type PreviewedOperation, READS } from './operations.js'

/** The name of an operation. */
export type OperationName = keyof Operations
/** The arguments of an operation. */
export type ArgsOf<Name extends OperationName> = Operations[Name]['args']
/** The result of an operation. */
export type ResultOf<Name extends OperationName> = Operations[Name]['result']
/** The events of an operation, or `never` if it sends none. */
export type EventOf<Name extends OperationName> = Operations[Name]['event']

/** What each call takes. */
export interface Cancellable {
  /** Tells the node to give up, and rejects with its reason: at once, or for a job within a second. It may be too late to stop an order. */
  readonly signal?: AbortSignal | undefined
}

/** The options of a call by name. */
export interface CallOptions<Event> extends Cancellable {
  /** Gets the events. Progress may be dropped, and any other event waits for the promise that this returns. If it throws, the call is cancelled. */
  readonly onEvent?: ((event: Event) => unknown) | undefined
}

/** An object with at least one of these keys. */
export type OneOf<Key extends string> = Key extends unknown ? { readonly [One in Key]: unknown } : never

/** The arguments of which an operation needs one, though each is optional. */
export type NeededBy<Name> = Name extends 'kv.delete'
  ? OneOf<'key' | 'prefix'>
  : Name extends 'run' | 'run-durable' | 'upgrade'
    ? OneOf<'program' | 'module' | 'upload'>
    : unknown

/** Calls any operation by its name. An application adds the types of its own operations to the interface `Operations`. */
export interface Call {
  /** Says what the operation would destroy. */
  <Name extends PreviewedOperation>(
    name: Name,
    args: Omit<ArgsOf<Name>, 'dryRun'> & NeededBy<Name> & { readonly dryRun: true },
    options?: Cancellable,
  ): Promise<DryRun>
  <Name extends OperationName>(
    name: Name,
    // `kv.lock` does not resolve when the lock is held, so a call without a listener is a mistake.
    ...rest: [Name] extends ['kv.lock']
      ? [args: ArgsOf<Name>, options: Cancellable & { readonly onEvent: (event: EventOf<Name>) => unknown }]
      : Record<string, never> extends ArgsOf<Name> & NeededBy<Name>
        ? [args?: ArgsOf<Name>, options?: CallOptions<EventOf<Name>>]
        : [args: ArgsOf<Name> & NeededBy<Name>, options?: CallOptions<EventOf<Name>>]
  ): Promise<ResultOf<Name>>
  /** Says what the operation would destroy, or carries it out. */
  <Name extends PreviewedOperation>(
    name: Name,
    args: Omit<ArgsOf<Name>, 'dryRun'> & NeededBy<Name> & { readonly dryRun: boolean | undefined },
    options?: CallOptions<EventOf<Name>>,
  ): Promise<DryRun | ResultOf<Name>>
}

/** Has a node carry out an operation whose arguments are in `json`. The node must refuse those that it does not know. */
export type Transport = (
  name: string,
  json: string,
  options: { readonly signal: AbortSignal; readonly onEvent: ((event: unknown) => Promise<void>) | undefined; readonly isRead: boolean },
) => Promise<unknown>

/** Makes calls that behave alike on each transport. They end when `closing` aborts, if the transport then rejects. */
export function callsOver(transport: Transport, closing: AbortSignal): Call {
  return async (name: string, args: object = {}, options: CallOptions<never> = {}): Promise<ReturnType<typeof JSON.parse>> => {
    checkOptions('call', options, ['signal', 'onEvent'])
    // JSON would leave a function out, and so hide a misspelt `onProgress`.
    const json = JSON.stringify(args, (key, value) => {
      if (typeof value === 'function') throw refusal(`"${name}" takes no function as "${key}"`)
      return value
    })
    using abort = linkedTo(closing, options.signal)
    const { signal } = abort
    let isPending = true
    const { onEvent: listener } = options
    const onEvent = async (event: unknown): Promise<void> => {
      try {
        if (listener && isPending && !signal.aborted) await Reflect.apply(listener, undefined, [event])
      } catch (error) {
        abort.abort(error)
      }
    }
    const isRead = READS.includes(name)
    return await transport(name, json, { signal, onEvent: listener && onEvent, isRead })
      .catch((error: unknown) => Promise.reject(signal.aborted ? signal.reason : uniformError(error)))
      .finally(() => (isPending = false))
  }
}
