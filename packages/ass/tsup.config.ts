import type { Options } from 'tsup'
import { library } from '../../tsup.shared.ts'

// Each part that is loaded lazily is a bundle of its own. Shared chunks would cost more time at the start than lazy loading saves.
const separateBundles: Options = {
  splitting: false,
  esbuildPlugins: [
    {
      name: 'lazy-parts',
      setup(build) {
        const extension = build.initialOptions.outExtension?.['.js'] ?? '.js'
        build.onResolve({ filter: /^\.\.\/(sync|strong)\// }, ({ kind, path }) =>
          kind === 'dynamic-import' ? { path: path.slice(1).replace(/\.js$/, extension), external: true } : undefined,
        )
      },
    },
  ],
}

export default library(['src/index.ts', 'src/documents/main.ts', 'src/strong/group-member.ts', 'src/sync/state-sync.ts'], separateBundles)
