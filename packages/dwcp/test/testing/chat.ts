import { disconnect, Feed, forget } from '@dwcp/program'

export class Guest {
  said: Feed<string>
  name: string

  constructor(said: Feed<string>, name: string) {
    this.said = said
    this.name = name
  }
  say(text: string): Date {
    if (text === '') throw new RangeError('say something')
    this.said.push(`${this.name}: ${text}`)
    return new Date(this.said.next)
  }
  spin(): void {
    while (this.name !== '') this.name = 'undone'
  }
  misbehave(): void {
    disconnect(this, 'out you go')
  }
  burn(): void {
    forget()
  }
  closed(): void {
    this.said.push(`${this.name} has left`)
  }
}

// oxlint-disable-next-line import/no-default-export
export default class Chat {
  said: Feed<string> = new Feed()

  join(request: Request): Guest {
    const name = request.headers.get('name') ?? new URL(request.url).searchParams.get('name')
    if (name === null) throw new Error('who are you?')
    return new Guest(this.said, name)
  }
}
