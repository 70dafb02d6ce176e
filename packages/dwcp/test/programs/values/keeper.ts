import { effects, Feed, program } from '@dwcp/program'
import { describeValue, drawValue, type Loose, NO_DATA } from './drawn-values.ts'

export const nested = (depth: number): unknown => Array.from({ length: depth }).reduce((inner) => [inner], 1)

// oxlint-disable-next-line import/no-default-export -- A class is built from the default export of its file.
export default class Keeper {
  static sleeps = false
  readonly name: string
  events: Feed = new Feed()
  value: unknown
  other: unknown

  constructor(name: string) {
    this.name = name
  }
  ownName(): string {
    return this.name
  }
  describe(showsSharing: boolean, value: unknown): string {
    return describeValue(value, showsSharing)
  }
  echo(value: unknown): unknown {
    return value
  }
  draw(seed: number): unknown {
    return drawValue(seed)
  }
  keep(seed: number): void {
    this.value = drawValue(seed, true)
    this.events.push(drawValue(seed))
  }
  noData(index: number): unknown {
    return [{ a: NO_DATA[index]?.() }]
  }
  halves(): unknown {
    return Reflect.get(globalThis, 'Float16Array').of(1)
  }
  nest(depth: number, way: 'result' | 'event' | 'effect'): unknown {
    if (way === 'effect') return effects<Loose>()['take']?.(nested(depth))
    return way === 'event' ? this.events.push(nested(depth)) : nested(depth)
  }
  standIns(): string[] {
    this.other = program('other')
    return [this.other, effects()].map(String)
  }
}
