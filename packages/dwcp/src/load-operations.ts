import type { Dispatcher } from './operations/dispatcher.js'

/** The operations stand above the node. They are loaded when the first node starts, so that importing this package stays quick. */
export async function loadDispatcher(): Promise<typeof Dispatcher> {
  return (await import('./operations/dispatcher.js')).Dispatcher
}
