// The libraries that offer AbortController lack `reason`, `timeout` and `any`, so it is written here. https://dom.spec.whatwg.org/#aborting-ongoing-activities
import { Event, EventTarget, setErrorHandler } from 'event-target-shim'
import { tag } from '../web/idl.js'

// oxlint-disable-next-line no-console -- It is the program's log.
setErrorHandler((error: unknown) => console.error('uncaught:', error))

class CustomEvent extends Event {
  readonly detail: unknown

  constructor(type: string, options: EventInit & { detail?: unknown } = {}) {
    super(type, options)
    this.detail = options.detail ?? null
  }
}

class AbortSignal extends EventTarget {
  aborted = false
  reason: unknown
  onabort: ((event: unknown) => void) | null = null

  constructor() {
    super()
    // The first listener leaves an empty list behind, which an upgrade would take for a change.
    this.addEventListener('abort', Boolean)
    this.removeEventListener('abort', Boolean)
  }

  throwIfAborted(): void {
    if (this.aborted) throw this.reason
  }

  static abort(reason?: unknown): AbortSignal {
    return abort(new AbortSignal(), reason)
  }

  static timeout(delayMs: number): AbortSignal {
    const signal = new AbortSignal()
    setTimeout(() => abort(signal, new DOMException('The operation was aborted due to timeout', 'TimeoutError')), delayMs)
    return signal
  }

  static any(sources: Iterable<AbortSignal>): AbortSignal {
    const signal = new AbortSignal()
    for (const source of sources) {
      if (source.aborted) return abort(signal, source.reason)
      source.addEventListener('abort', () => void abort(signal, source.reason), { once: true })
    }
    return signal
  }
}

class AbortController {
  readonly signal = new AbortSignal()

  abort(reason?: unknown): void {
    abort(this.signal, reason)
  }
}

function abort(signal: AbortSignal, reason: unknown = new DOMException('This operation was aborted', 'AbortError')): AbortSignal {
  if (signal.aborted) return signal
  const event = new Event('abort')
  Object.assign(signal, { aborted: true, reason }).onabort?.(event)
  signal.dispatchEvent(event)
  return signal
}

tag(AbortSignal, AbortController)
Object.assign(globalThis, { Event, EventTarget, CustomEvent, AbortSignal, AbortController })
