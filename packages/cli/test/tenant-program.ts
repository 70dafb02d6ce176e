import { effects, Feed, program } from '@dwcp/program'

interface Other {
  read(): string
}

// oxlint-disable-next-line import/no-default-export
export default class Keeper {
  text = ''
  written: Feed<string> = new Feed()

  write(text: string): void {
    this.text = text
    this.written.push(text)
  }
  read(): string {
    return this.text
  }
  ask(workload: string, object?: string): Promise<string> {
    return program<Other>(workload, object).read()
  }
  async get(url: string): Promise<string> {
    return (await fetch(url)).text()
  }
  use(name: string): Promise<string> | undefined {
    return effects<Record<string, () => string>>()[name]?.()
  }
  fetch(): Response {
    return new Response(this.text)
  }
}
