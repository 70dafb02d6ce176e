import { fromSource, library } from '../../tsup.shared.ts'

export default library(['src/index.ts', 'src/durable.ts', 'src/host.ts'], {
  esbuildOptions: fromSource,
  // The programs and the worker have build steps of their own, which skip what is up to date.
  clean: ['!workloads', '!workloads/**', '!wasm-worker*'],
})
