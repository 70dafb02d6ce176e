import { library } from '../../tsup.shared.ts'

export default library(['src/index.ts', 'src/text.ts'])
