import { library } from '../../tsup.shared.ts'

export default library(['src/index.ts', 'src/transport.ts'], {
  // Browsers load this too. Only the files of `@dwcp/base` that it uses are bundled, and those import nothing of Node.
  esbuildOptions: (options: object) => Object.assign(options, { conditions: ['@dwcp/source'] }),
  shims: false,
  sourcemap: false,
})
