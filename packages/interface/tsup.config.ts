import { library } from '../../tsup.shared.ts'

// This is the one dependency of the client, which pages and functions install, and which has no source maps either.
export default library(['src/index.ts'], { sourcemap: false })
