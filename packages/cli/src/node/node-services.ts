import type { DwcpNode, NodeGroupOptions } from '@dwcp/core'
import type { Logger } from '@dwcp/interface'

/** What runs beside a node, above `@dwcp/core`. */
type Service = Disposable | AsyncDisposable | undefined

/**
 * Loads what `dwcp node` runs beside its node, and gives the function that starts it. The node's control socket is open by then, so
 * whatever adds operations must do that before the first `await`.
 */
export async function loadServices(
  _options: { readonly group?: NodeGroupOptions },
  _logger: Logger,
): Promise<(node: DwcpNode) => Promise<AsyncDisposable>> {
  return async (_node) => {
    const started: Service[] = []
    const close = async (): Promise<void> => {
      for (const service of started.splice(0).toReversed()) {
        await using _closed = service
      }
    }
    try {
      return { [Symbol.asyncDispose]: close }
    } catch (error) {
      await close()
      throw error
    }
  }
}
