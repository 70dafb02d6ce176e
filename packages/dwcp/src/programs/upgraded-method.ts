import { checkBytes } from '@dwcp/base'

/**
 * Whether a module was built from a class that has or inherits the method `upgraded`. None of the module's code runs.
 *
 * @public
 */
export async function hasUpgradedMethod(module: Uint8Array): Promise<boolean> {
  checkBytes('module', module)
  // A node without durable programs does not load the reader of heaps.
  return (await import('@dwcp/wasm/internal/durable')).hasUpgradedMethod(module)
}
