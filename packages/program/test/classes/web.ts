import { trace } from '../web/draw.ts'
import { subjects } from '../web/subjects.ts'

export default class Web {
  trace(name: string, seed: number): unknown {
    return trace(subjects[name] as never, seed)
  }
}
