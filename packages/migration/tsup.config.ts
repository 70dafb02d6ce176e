import { writeFile } from 'node:fs/promises'
import { fromSource, library } from '../../tsup.shared.ts'

const RUNS_WORKER = "await import(new URL('dist/wasm-worker.js', import.meta.resolve('@dwcp/wasm/package.json')))\n"

export default library(['src/index.ts', 'src/durable.ts', 'src/host.ts', 'src/qemu.ts'], {
  esbuildOptions: fromSource,
  // The README of 3.4.0 tells applications that bundle this package to give this file as `workerFile`.
  onSuccess: () => writeFile('dist/wasm-worker.js', RUNS_WORKER),
})
