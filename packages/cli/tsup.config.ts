import { cpSync, readFileSync } from 'node:fs'
import { library } from '../../tsup.shared.ts'

const inlined: readonly string[] = JSON.parse(readFileSync(new URL('package.json', import.meta.url), 'utf8')).inlinedDependencies
const notices = inlined
  .map((name) => `/*! ${name}\n${readFileSync(new URL(`node_modules/${name}/LICENSE`, import.meta.url), 'utf8')}*/`)
  .join('\n')

/** The projects of `dwcp init` are the examples, without what only a clone of the repository needs. */
async function copyTemplates(): Promise<void> {
  const filter = (path: string): boolean => !/[\\/](\.[^\\/]*|data|README\.md|node\.mjs|start\.mjs)$/.test(path)
  for (const name of ['chat', 'board']) cpSync(`../../examples/${name}`, `dist/templates/${name}`, { recursive: true, filter })
}

export default [
  library(['src/index.ts', 'src/guest.ts', 'src/main.ts'], { clean: ['!page/**'], publicDir: 'samples', onSuccess: copyTemplates }),
  {
    entry: ['page/main.tsx'],
    tsconfig: 'page/tsconfig.json',
    publicDir: 'page/public',
    outDir: 'dist/page',
    format: 'esm',
    platform: 'browser',
    minify: true,
    // The page shares a few functions with the command. What else their modules import is left out as unused.
    noExternal: [/^@dwcp\//],
    external: [/^node:/],
    removeNodeProtocol: false,
    esbuildOptions: (options: object) => Object.assign(options, { conditions: ['@dwcp/source'] }),
    banner: { js: notices, css: notices },
  },
]
