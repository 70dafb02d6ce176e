import { moduleTraits } from '../module/class-module.js'
import { checkModule } from '../module/module-check.js'
import { snapshotOf } from '../quickjs/changed-variables.js'
import { blocksOf, EngineHeap, VALUE_BYTES } from '../quickjs/engine-heap.js'

const MAX_MEMORY_BYTES = 2 ** 31
/** Any module can claim to be a class, and its structures may have cycles. A real one takes about a hundredth of these reads. */
const MAX_READS = 5_000_000
/** Reading so many bytes of a string counts as much as reading one word. */
const BYTES_PER_READ = 16

/**
 * Whether a module was built from a class that has or inherits the method `upgraded`. It reads the module's data and runs none of its
 * code, so it answers for the builds of every version of DWCP.
 */
export function hasUpgradedMethod(module: Uint8Array): boolean {
  return hasMember(module, 'upgraded', (heap, Main) => heap.object(heap.property(Main, 'prototype')))
}

/** The same for a static field. */
export const hasStaticField = (module: Uint8Array, name: string): boolean => hasMember(module, name, (_, Main) => Main)

function hasMember(module: Uint8Array, name: string, holderOf: (heap: EngineHeap, Main: number) => number): boolean {
  if (moduleTraits(module).source === undefined) return false
  try {
    const heap = heapOf(module)
    const classes = heap.object(heap.variables().get('classes'))
    const main = [...heap.keys(classes)].find((key) => heap.text(key) === 'default')
    if (main === undefined) return false
    let holder = holderOf(heap, heap.object(main + VALUE_BYTES))
    while (holder !== 0 && heap.property(holder, name) === undefined) holder = heap.prototypeOf(holder)
    return holder !== 0
  } catch {
    // No builder has written this module, so it has no runtime that would call the method.
    return false
  }
}

function heapOf(module: Uint8Array): EngineHeap {
  let reads = 0
  class BoundedHeap extends EngineHeap {
    override word(address: number): number {
      if (++reads > MAX_READS) throw new RangeError('the heap has no end')
      return super.word(address)
    }

    override string(string: number): string {
      reads += (this.word(string) % 2 ** 31) / BYTES_PER_READ
      return super.string(string)
    }
  }
  return new BoundedHeap(blocksOf(snapshotOf(checkModule(module, MAX_MEMORY_BYTES, { skipsCode: true }))))
}
