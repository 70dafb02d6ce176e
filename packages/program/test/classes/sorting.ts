import { trace } from '../web/draw.ts'
import { sorting } from '../web/sort-subject.ts'

export default class Sorting {
  trace(_name: string, seed: number): unknown {
    return trace(sorting, seed)
  }
}
