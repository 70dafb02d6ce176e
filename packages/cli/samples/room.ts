// The class that `dwcp demo` builds and moves.
import { Feed } from '@dwcp/program'

// oxlint-disable-next-line import/no-default-export
export default class Room {
  members: Map<string, number> = new Map()
  said: Feed<string> = new Feed()
  ticks = 0

  constructor() {
    setInterval(() => this.ticks++, 50)
  }

  /** Gives how often this member has spoken. */
  say(name: string, text: string): number {
    const count = (this.members.get(name) ?? 0) + 1
    this.members.set(name, count)
    this.said.push(`${name}: ${text}`)
    return count
  }

  look(): { members: Map<string, number>; ticks: number } {
    return { members: this.members, ticks: this.ticks }
  }
}
