import { trace } from '../web/draw.ts'
import { subjects } from '../web/intl-subjects.ts'
import { subjects as libraries } from '../web/library-subjects.ts'

export default class Locales {
  trace(name: string, seed: number): unknown {
    return trace((subjects[name] ?? libraries[name]) as never, seed)
  }
}
