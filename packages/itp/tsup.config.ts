import { library } from '../../tsup.shared.ts'

// tinyqueue exists only as a module, which the `require` of Jest cannot load.
export default library(
  { index: 'src/index.ts', optimal: 'src/optimal.ts', trace: 'src/trace.ts', 'training/main': 'training/main.ts' },
  { noExternal: ['tinyqueue'] },
)
