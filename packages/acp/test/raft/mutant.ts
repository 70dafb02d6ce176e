import { mkdtemp, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join, relative, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { build } from 'tsup'

/** A planted bug. The only occurrence of `text` in `file` is replaced by `by`. */
export interface Mutation {
  /** A description of the bug. */
  readonly bug: string
  /** The file's path in the package. */
  readonly file: string
  readonly text: string
  readonly by: string
}

const PACKAGE = resolve(import.meta.dirname, '../..')

/**
 * Builds a simulation, with a planted bug or without, and returns its function `simulate`. It runs faster than the modules of a test.
 *
 * @param entry - The simulation's path in the package.
 * @param adapt - Changes each source file, which it gets with its path in the package.
 * @throws if the file does not have the text exactly once.
 */
export async function simulateWith<Simulate = (seed: number) => unknown>(
  mutation: Mutation | undefined,
  entry = 'test/raft/simulation.ts',
  adapt = (_file: string, source: string): string => source,
): Promise<Simulate> {
  const mutated = mutation && (await mutate(mutation))
  const outDir = await mkdtemp(join(tmpdir(), 'dwcp-mutant-'))
  try {
    await build({
      config: false,
      silent: true,
      entry: { simulation: join(PACKAGE, entry) },
      outDir,
      format: 'esm',
      outExtension: () => ({ js: '.mjs' }),
      target: 'node26',
      noExternal: [/./],
      treeshake: false,
      tsconfig: join(PACKAGE, 'tsconfig.json'),
      esbuildOptions: (options) => {
        options.conditions = ['@dwcp/source']
      },
      esbuildPlugins: [
        {
          name: 'mutation',
          setup: ({ onLoad }) =>
            onLoad({ filter: /\.ts$/ }, async ({ path }) => {
              const file = relative(PACKAGE, path)
              return { contents: adapt(file, (file === mutation?.file && mutated) || (await readFile(path, 'utf8'))), loader: 'ts' }
            }),
        },
      ],
    })
    const module: { readonly simulate: Simulate } = await import(pathToFileURL(join(outDir, 'simulation.mjs')).href)
    return module.simulate
  } finally {
    await rm(outDir, { recursive: true })
  }
}

async function mutate({ by, file, text }: Mutation): Promise<string> {
  const source = await readFile(join(PACKAGE, file), 'utf8')
  if (source.split(text).length !== 2) throw new Error(`${file} does not have this once, the mutation must follow it:\n${text}`)
  return source.replace(text, () => by)
}
