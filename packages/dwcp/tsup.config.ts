import { readdirSync, readFileSync } from 'node:fs'
import { basename } from 'node:path'
import { fromSource, library } from '../../tsup.shared.ts'

const licenceOf = (name: string): string => readFileSync(new URL(`../program/node_modules/${name}/LICENSE`, import.meta.url), 'utf8')

/** The messages of classes are bundled with devalue, so that an application does not have to install the builder. */
const noticeOfDevalue = {
  name: 'notice-of-devalue',
  renderChunk: (code: string): { code: string } | undefined =>
    code.includes('DevalueError') ? { code: `${code}\n/*! devalue\n${licenceOf('devalue')}*/\n` } : undefined,
}

const others = readdirSync(new URL('src/entries', import.meta.url)).map((file) => [basename(file, '.ts'), `src/entries/${file}`])
const entries = { index: 'src/index.ts', ...Object.fromEntries(others) }

export default library(entries, {
  noExternal: ['@dwcp/program/wire', '@dwcp/program/internal/wire'],
  plugins: [noticeOfDevalue],
  esbuildOptions: fromSource,
})
