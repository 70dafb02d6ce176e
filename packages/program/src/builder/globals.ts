// Finds the uses of what Node has and a program lacks.
import { originalPositionFor, TraceMap } from '@jridgewell/trace-mapping'

/** One use of a global that a program lacks. */
export interface MissingGlobal {
  readonly name: string
  readonly text: string
  readonly location: { readonly file: string; readonly line: number; readonly column: number; readonly lineText: string }
  /** Whether it fails the build if it is in the user's own files. The others have always been built, so they only get a warning. */
  readonly isRefused: boolean
}

export const IN_APPLICATION = 'do that work in a function of the application, `startNode({ effects })`, and call it through `effects()`'
/** What the builder defines. */
export const DEFINED: Readonly<Record<string, string>> = { 'process.env.NODE_ENV': '"production"' }

/** The names, and what a program uses instead. */
const REFUSED: Readonly<Record<string, string>> = {
  process: `pass settings in a call, and for secrets ${IN_APPLICATION}`,
  Buffer: 'use `Uint8Array`, `TextEncoder` and `TextDecoder`',
  'Intl.DisplayNames Intl.DurationFormat Intl.ListFormat Intl.PluralRules Intl.RelativeTimeFormat Intl.Segmenter Intl.getCanonicalLocales Intl.supportedValuesOf':
    'do that in the client, or use a library',
  WebSocket: 'use a `Feed` to push, and `fetch` to call out',
  WebAssembly: 'run that module as a workload of its own',
  setImmediate: 'use `setTimeout` or `queueMicrotask`',
  __dirname: 'import a .txt, .html or .json file to have its content',
}
const WARNED: Readonly<Record<string, string>> = {
  clearImmediate: 'use `setTimeout` and `clearTimeout`',
  __filename: 'import a .txt, .html or .json file to have its content',
  'CompressionStream DecompressionStream': 'use a library such as fflate',
  'BroadcastChannel MessageChannel MessageEvent MessagePort EventSource CloseEvent ErrorEvent': 'use a `Feed` or an `EventTarget`',
  'Atomics Navigator navigator': 'it has one thread, and knows nothing of its host',
  'Performance PerformanceEntry PerformanceMark PerformanceMeasure PerformanceObserver PerformanceObserverEntryList PerformanceResourceTiming performance.mark performance.measure':
    'its clock stands still while it runs, so measure in the client',
  'Storage localStorage sessionStorage': 'keep values in its fields',
  'Temporal URLPattern': 'use a library',
  QuotaExceededError: 'use `DOMException`',
  'URL.createObjectURL URL.revokeObjectURL': 'keep the `Blob` itself',
  'RegExp.$1 RegExp.$2 RegExp.$3 RegExp.lastMatch': 'use the result of `exec` or `match`',
}
const LACKING = [REFUSED, WARNED].flatMap((table) =>
  Object.entries(table).flatMap(([names, instead]) => names.split(' ').map((name) => ({ name, instead, isRefused: table === REFUSED }))),
)

/** The bundler marks each use of such a global, and no variable of its name. A file that asks `typeof` knows what it does. */
export async function missingGlobals(file: string, contents: string): Promise<MissingGlobal[]> {
  const named = LACKING.filter(({ name }) => contents.includes(name) && !contents.includes(`typeof ${name.replace(/\..*/, '')}`))
  if (named.length === 0) return []
  const define = { ...Object.fromEntries(named.map(({ name }, index) => [name, `$lacks_${index}`])), ...DEFINED }
  const { transform } = await import('esbuild')
  // The build itself reports a syntax error.
  const marked = await transform(contents, { define, loader: /x$/i.test(file) ? 'tsx' : 'ts', sourcemap: true }).catch(() => undefined)
  if (marked === undefined) return []
  const map = new TraceMap(marked.map)
  const lines = contents.split('\n')
  return marked.code.split('\n').flatMap((text, index) => {
    const mark = /\$lacks_(\d+)/.exec(text)
    const lacking = named[Number(mark?.[1])]
    if (mark === null || lacking === undefined) return []
    const { line, column } = originalPositionFor(map, { line: index + 1, column: mark.index })
    if (line === null) return []
    const { name, instead, isRefused } = lacking
    return {
      name,
      isRefused,
      text: `a program has no \`${name}\`: ${instead}`,
      location: { file, line, column, lineText: lines[line - 1] ?? '' },
    }
  })
}

/** One warning for each name in the user's files, and one for each name in each library. */
export function warningsOf(uses: readonly MissingGlobal[]): string[] {
  const warnings = new Map<string, string>()
  for (const { name, text, location } of uses) {
    const library = /.*node_modules\/((?:@[^/]+\/)?[^/]+)/.exec(location.file)?.[1]
    const place = `${location.file.replace(/.*node_modules\//, 'node_modules/')}:${location.line}:${location.column + 1}`
    const what = library === undefined ? text : `the library ${library} uses \`${name}\`, which a program lacks`
    if (!warnings.has(`${library} ${name}`)) warnings.set(`${library} ${name}`, `${place}: ${what}. A call that comes to this line throws.`)
  }
  return [...warnings.values()]
}
