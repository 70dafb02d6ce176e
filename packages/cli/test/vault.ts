import { env, Feed, program } from '@dwcp/program'

// oxlint-disable-next-line import/no-default-export
export default class Vault {
  text = ''
  written: Feed<string> = new Feed()

  write(text: string): void {
    console.log(text)
    this.written.push((this.text = text))
  }
  read(): readonly unknown[] {
    return [this.text, env['COLOUR'], env['PASSWORD']]
  }
  ask(workload: string, method: string): Promise<unknown> | undefined {
    return program<Record<string, () => unknown>>(workload)[method]?.()
  }
  async get(url: string): Promise<number> {
    return (await fetch(url)).status
  }
  protected empty(): void {
    this.text = ''
  }
}
