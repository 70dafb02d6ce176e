import { library } from '../../tsup.shared.ts'

export default library(['src/index.ts', 'src/durable.ts', 'src/moves.ts', 'src/text.ts'])
