import { messageOf } from '@dwcp/base'
import { PAGE_BYTES } from '@dwcp/base/moves'
import { wasmError } from '../errors.js'
import { moduleTraits } from '../module/class-module.js'
import { WASM_PAGE_BYTES } from '../module/module-check.js'
import { BLOCK_BYTES } from '../module/program-memory.js'
import { type Blocks, EngineHeap } from '../quickjs/engine-heap.js'
import { applyDiff, imageOf, pagesOf } from '../shard/heap-diff.js'
import { LaterRules } from '../shard/later-rules.js'
import { PagedMemory } from '../shard/paged-memory.js'
import { PRESENCE, Records } from '../shard/records.js'
import { ShardStore } from '../shard/shard-store.js'
import { type Ground, loadCode, Versions } from '../shard/versions.js'
import { carriedFields } from './carried-object.js'
import { HeapObjects } from './heap-objects.js'
import { type ExportedObject, LineWriter } from './line-writer.js'

/** Which objects an export has. */
export interface ObjectChoice {
  /** Their names begin with this. */
  readonly prefix: string
  /** Whether the main object is one of them. */
  readonly hasMain: boolean
}

/** What the main thread tells the worker of an export, in this order. The last two are repeated. */
export type ExportStep =
  | ({ readonly kind: 'open'; readonly module: Uint8Array; readonly directory: string } & ObjectChoice)
  | { readonly kind: 'pages'; readonly pages: Uint32Array; readonly bytes: Uint8Array }
  | { readonly kind: 'read' }

/** A heap that holds one object after another. */
interface Workspace {
  readonly buffer: ArrayBuffer
  readonly blocks: Blocks
  readonly variables: ReadonlyMap<string, number>
}

const MAX_BYTES = 2 ** 32
const CACHE_BYTES = 8 << 20
const RECENT_BLOCKS = 512
/** The log hides no shorter secret either, since that would be found in much that has nothing to do with it. */
const SHORTEST_SECRET = 8

/** Takes the memory of a class into a scratch file, and then gives its objects as lines of JSON. It runs none of the module's code. */
export class ObjectExport {
  #memory: PagedMemory | undefined
  #pieces: Iterator<string, undefined> | undefined

  /** @returns for `read`, the next piece of the lines if there is one. @throws `ERR_MIGRATION_UNSUPPORTED` */
  take(step: ExportStep): string | undefined {
    if (step.kind === 'open') {
      const isWanted = (name: string): boolean => name.startsWith(step.prefix) && (name !== '' || step.hasMain)
      this.#memory = new PagedMemory(MAX_BYTES, { directory: step.directory, cacheBytes: CACHE_BYTES })
      const objectsIn = moduleTraits(step.module).sleeps ? sleepingObjects : sharedObjects
      this.#pieces = new LineWriter().write(objectsIn(this.#memory, isWanted, step.module))
    } else if (step.kind === 'pages') {
      this.#memory?.growTo(((step.pages.at(-1) ?? 0) + 1) * PAGE_BYTES)
      this.#memory?.write(step.pages, step.bytes)
    }
    try {
      return step.kind === 'read' ? this.#pieces?.next().value : undefined
    } catch (error) {
      throw wasmError('ERR_MIGRATION_UNSUPPORTED', `this node cannot read the objects of the class: ${messageOf(error)}`)
    }
  }
}

function* sharedObjects(memory: PagedMemory, isWanted: (name: string) => boolean): Generator<ExportedObject> {
  // The memory's own cache reorders its blocks at each use, which is too slow for single words.
  const recent = Array.from<readonly [index: number, block: Buffer] | undefined>({ length: RECENT_BLOCKS })
  const heap = new EngineHeap((index) => {
    const known = recent[index % RECENT_BLOCKS]
    return (known?.[0] === index ? known : (recent[index % RECENT_BLOCKS] = [index, memory.block(index)] as const))[1]
  })
  for (const object of new HeapObjects(heap, heap.variables()).list(isWanted)) yield { ...object, isOutdated: false }
}

function* sleepingObjects(memory: PagedMemory, isWanted: (name: string) => boolean, module: Uint8Array): Generator<ExportedObject> {
  const store = new ShardStore(memory, new LaterRules())
  const records = new Records(store)
  const versions = new Versions(store, loadCode(module, MAX_BYTES), () => MAX_BYTES)
  const workspaces = new WeakMap<Ground, Workspace>()
  const present = secretsIn(store.state.env)
  for (let id = records.idAfter(0); id !== undefined; id = records.idAfter(id)) {
    const record = records.read(id)
    if (record?.presence !== PRESENCE.kept || !isWanted(record.name)) continue
    const { base, diff, name } = record
    const version = versions.versionOf(base)
    const isOutdated = version < store.state.version
    if (base === 0) {
      yield { name, isOutdated, secrets: present, fields: carriedFields(diff) }
      continue
    }
    const ground = versions.ground(version, record.ground === 'base' ? base : undefined)
    let space = workspaces.get(ground)
    if (space === undefined || space.buffer.byteLength < pagesOf(diff) * WASM_PAGE_BYTES)
      workspaces.set(ground, (space = workspaceFor(ground, diff)))
    applyDiff(space.buffer, diff)
    const [object] = new HeapObjects(new EngineHeap(space.blocks), space.variables).list((one) => one === name)
    if (object === undefined) throw new RangeError(`the heap of ${JSON.stringify(name)} lacks that object`)
    // A heap hears of a new secret only when it wakes.
    yield { ...object, isOutdated, secrets: longestFirst([...object.secrets, ...present]) }
    applyDiff(space.buffer, diff)
  }
}

/** Has the ground, and room for a heap with that difference from it. */
function workspaceFor({ layers }: Ground, diff: Uint8Array): Workspace {
  // The second time takes the difference back.
  const buffer = imageOf([...layers, diff, diff])
  const views = Array.from({ length: buffer.byteLength / BLOCK_BYTES }, (_, index) => Buffer.from(buffer, index * BLOCK_BYTES, BLOCK_BYTES))
  // A base is only a part of some heaps, so the variables are looked for in the snapshot.
  const snapshot = imageOf(layers.slice(0, 1))
  const variables = new EngineHeap((index) => Buffer.from(snapshot, index * BLOCK_BYTES, BLOCK_BYTES)).variables()
  return { buffer, blocks: (index) => views[index] ?? Buffer.alloc(0), variables }
}

function secretsIn(env: string | undefined): ExportedObject['secrets'] {
  const { secrets = {} }: { secrets?: Record<string, { value: string | null }> } = JSON.parse(env ?? '{}')
  return longestFirst(
    Object.entries(secrets).flatMap(([name, { value }]) => (value && value.length >= SHORTEST_SECRET ? [[value, name]] : [])),
  )
}

const longestFirst = (secrets: ExportedObject['secrets']): ExportedObject['secrets'] =>
  secrets.toSorted(([one], [other]) => other.length - one.length)
