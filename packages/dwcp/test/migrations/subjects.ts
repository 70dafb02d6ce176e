import { buildSource } from '../sleepers/builds.ts'

export interface Subject {
  run(code: string): unknown
}

export const build = (members: string, before = ''): Promise<Uint8Array> =>
  buildSource(`${before}
  export default class Main {
    ${members}
    run(code) { return new Function(code).call(this) }
  }`)

export const listing = (migrations: string): string => `static migrations = { ${migrations} };`
