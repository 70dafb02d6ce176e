import { fromSource, library } from '../../tsup.shared.ts'

export default library(['src/index.ts'], { esbuildOptions: fromSource })
