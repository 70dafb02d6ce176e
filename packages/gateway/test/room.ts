import { Feed, forget } from '@dwcp/program'

// oxlint-disable-next-line import/no-default-export
export default class Room {
  count = 0
  said: Feed<string> = new Feed()
  short: Feed<number> = new Feed({ keep: 2 })
  large: Feed<string> = new Feed()

  add(amount: number): number {
    return (this.count += amount)
  }
  say(...lines: string[]): void {
    for (const line of lines) this.said.push(line)
  }
  log(line: string, times: number): void {
    // oxlint-disable-next-line no-console
    for (let at = 0; at < times; at++) console.log(line)
  }
  tick(times: number): void {
    for (let at = 0; at < times; at++) this.short.push(at)
  }
  flood(times: number, bytes: number): void {
    const text = 'x'.repeat(bytes)
    for (let at = 0; at < times; at++) this.large.push(text)
  }
  admit(request: Request): boolean {
    return request.headers.has('x-member')
  }
  close(): void {
    forget()
  }
  fail(): never {
    this.count++
    throw new RangeError('the secret is out')
  }
  async fetch(request: Request): Promise<Response> {
    const { pathname } = new URL(request.url)
    if (pathname === '/fail') this.fail()
    if (pathname === '/address') return new Response(request.headers.get('dwcp-client-address'))
    if (pathname === '/empty') return new Response(null, { status: 204 })
    const headers = new Headers({ 'x-seen': `${request.method} ${request.url} ${request.headers.get('x-sent')}`, 'content-length': '1' })
    for (const cookie of ['a=1', 'b=2']) headers.append('set-cookie', cookie)
    return new Response(await request.arrayBuffer(), { status: 201, headers })
  }
}
