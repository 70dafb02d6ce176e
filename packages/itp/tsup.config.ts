import { library } from '../../tsup.shared.ts'

// tinyqueue exists only as a module, which the `require` of Jest cannot load.
export default library(['src/index.ts', 'src/optimal.ts', 'src/trace.ts', 'src/training/main.ts'], { noExternal: ['tinyqueue'] })
