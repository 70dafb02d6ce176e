import { effects, Feed, schedule, schedules } from '@dwcp/program'

const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms))
const outside = () => effects<{ send(job: number): void; hang(): void }>()

/** It has each kind of work that can wait. */
// oxlint-disable-next-line import/no-default-export -- A program is the default export of its file.
export default class Worker {
  static transient: string[] = ['waiting']
  static interruptible: string[] = ['poll', 'listen']
  waiting: (() => void)[] = []
  news: Feed<string> = new Feed()
  rung: string[] = []
  jobs = 0

  ping(): string {
    return 'pong'
  }
  async pingAsync(): Promise<string> {
    return Promise.resolve('pong')
  }
  wait(): Promise<void> {
    return new Promise((resolve) => this.waiting.push(resolve))
  }
  release(): number {
    return this.waiting.splice(0).map((resolve) => resolve()).length
  }
  async releaseLater(): Promise<void> {
    await sleep(1)
    this.release()
  }
  async fetch(request: Request): Promise<Response> {
    return Response.json(request.url.endsWith('/wait') ? await this.wait().then(() => 0) : this.release())
  }
  sleep(ms: number): Promise<void> {
    return sleep(ms)
  }
  poll(): Promise<void> {
    return sleep(1e9)
  }
  listen(): void {
    void outside().hang()
  }
  hang(): void {
    void outside().hang()
  }
  tell(text: string): void {
    this.news.push(text)
  }
  /** Returns how many jobs have been taken. */
  taken(): number {
    return this.jobs
  }
  startLoops(): void {
    for (let i = 0; i < 4; i++) void this._loop()
  }
  startInterval(): void {
    setInterval(() => void this._send(), 5)
  }
  startTimeouts(): void {
    void this._send()
    setTimeout(() => this.startTimeouts(), 5)
  }
  startSchedule(): void {
    schedule(this, '_send', { everyMs: 5, id: 'send' })
  }
  ring(text: string, afterMs: number): void {
    schedule(this, '_ring', { afterMs, args: [text] })
  }
  /** Sets the schedules again, so that they come now. */
  hurry(): void {
    for (const { id, args } of schedules(this)) schedule(this, '_ring', { id, args, afterMs: 0 })
  }
  bells(): { rung: string[]; coming: unknown[] } {
    return { rung: this.rung, coming: schedules(this).map(({ args }) => args[0]) }
  }
  _ring(text: string): void {
    // oxlint-disable-next-line no-unmodified-loop-condition -- The runtime has to stop it.
    while (text === 'endless');
    this.rung.push(text)
  }
  async _loop(): Promise<void> {
    for (;;) await this._send()
  }
  _send(): Promise<void> {
    return outside().send(++this.jobs)
  }
}
