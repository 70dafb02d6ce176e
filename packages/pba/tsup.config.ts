import { library } from '../../tsup.shared.ts'

export default library({ index: 'src/index.ts', advisor: 'src/advisor.ts', 'training/main': 'training/main.ts' })
