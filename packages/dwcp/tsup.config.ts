import { readFileSync } from 'node:fs'
import { library } from '../../tsup.shared.ts'

const licenceOf = (name: string): string => readFileSync(new URL(`../program/node_modules/${name}/LICENSE`, import.meta.url), 'utf8')

/** The messages of classes are bundled with devalue, so that an application does not have to install the builder. */
const noticeOfDevalue = {
  name: 'notice-of-devalue',
  renderChunk: (code: string): { code: string } | undefined =>
    code.includes('DevalueError') ? { code: `${code}\n/*! devalue\n${licenceOf('devalue')}*/\n` } : undefined,
}

const entries = [
  'src/index.ts',
  'src/consensus.ts',
  'src/delta.ts',
  'src/encoding.ts',
  'src/forecast.ts',
  'src/machines.ts',
  'src/manage.ts',
  'src/placement.ts',
  'src/program.ts',
  'src/samples.ts',
  'src/security.ts',
  'src/testing.ts',
  'src/transfer.ts',
  'src/v1.ts',
]

export default library(entries, {
  noExternal: ['@dwcp/program/wire'],
  plugins: [noticeOfDevalue],
  esbuildOptions: (options: object) => Object.assign(options, { conditions: ['@dwcp/source'] }),
})
