import { copyFile } from 'node:fs/promises'
import { fromSource, library } from '../../tsup.shared.ts'

export default library(['src/index.ts', 'src/durable.ts', 'src/host.ts', 'src/qemu.ts'], {
  esbuildOptions: fromSource,
  // The README of 3.4.0 tells applications that bundle this package to give this file as `workerFile`.
  onSuccess: () => copyFile('../wasm/dist/wasm-worker.js', 'dist/wasm-worker.js'),
})
