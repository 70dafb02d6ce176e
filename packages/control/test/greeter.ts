import { env } from '@dwcp/program'

// oxlint-disable-next-line import/no-default-export
export default class Greeter {
  first: object = { ...env }
  live: object = env
  read(): object {
    return { ...this.live }
  }
  atStart(): object {
    return this.first
  }
  isKey(text: string): boolean {
    return env['KEY'] === text.split('').toReversed().join('')
  }
  say(text: string, level: 'debug' | 'info' | 'warn' | 'error' = 'info'): void {
    console[level](text)
  }
  later(text: string): void {
    setTimeout(() => console.log(text), 1)
  }
  flood(count: number): void {
    for (let at = 0; at < count; at++) console.log(`${at} `.padEnd(1000, 'x'))
  }
  spin(): never {
    console.log('before the loop')
    // It never ends, so that the program is stopped.
    for (;;);
  }
  /** Makes the mistakes by which a secret usually gets out. */
  async blab(): Promise<void> {
    console.log('env is', { ...env }, `key=${env['KEY']}`)
    await fetch(`https://example.invalid/?key=${env['KEY']}`, { headers: { authorization: env['KEY'] ?? '' } }).catch(console.error)
    throw new Error(`${env['KEY']} was refused`)
  }
}
