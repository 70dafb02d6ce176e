import { project } from '../../vitest.shared.ts'

export default project('@dwcp/program')
