// An agent on the package `ai`. Each chat is an object, and an answer grows in a field, so it does not depend on any browser.
import { createOpenAICompatible } from '@ai-sdk/openai-compatible'
import { env } from '@dwcp/core/program'
import { type ModelMessage, stepCountIs, streamText, tool } from 'ai'
import { z } from 'zod'
import page from './page/index.html'

/** A question and its answer. */
export interface Turn {
  readonly question: string
  answer: string
  state: 'answering' | 'done' | 'stopped' | 'cut off'
}

export default class Agent {
  static sleeps = true
  static transient = ['stop', 'followers']
  turns: Turn[] = []
  notes: string[] = []
  /** Is there while the model answers. */
  stop: AbortController | undefined = undefined
  /** The responses that wait for more of the answer. */
  followers: (() => void)[] = []

  /** The check of `--objects`. Whoever knows the random name of a chat may use it. */
  admit() {
    return true
  }

  async fetch(request: Request) {
    const last = this.turns.at(-1)
    // An upgrade carries no work, so an answer that was under way does not go on.
    if (last?.state === 'answering' && this.stop === undefined) last.state = 'cut off'
    const { pathname } = new URL(request.url)
    if (pathname === '/') return new Response(page, { headers: { 'content-type': 'text/html; charset=utf-8' } })
    switch (`${request.method} ${/^\/objects\/[^/]+(.*)/.exec(pathname)?.[1]}`) {
      case 'GET /turns':
        return Response.json(this.turns)
      case 'POST /turns':
        return this._ask(await request.text())
      case 'GET /answer':
        return new Response(this._follow(), { headers: { 'content-type': 'text/plain', 'x-content-type-options': 'nosniff' } })
      case 'DELETE /answer':
        this.stop?.abort()
        return new Response(null, { status: 204 })
      default:
        return new Response(null, { status: 404 })
    }
  }

  _ask(question: string) {
    if (this.stop !== undefined) return new Response('the last question is still being answered', { status: 409 })
    if (question === '' || question.length > 2000) return new Response('a question has 1 to 2000 characters', { status: 400 })
    const turn: Turn = { question, answer: '', state: 'answering' }
    this.turns.push(turn)
    this.stop = new AbortController()
    void this._answer(turn, this.stop.signal)
    return new Response(null, { status: 202 })
  }

  async _answer(turn: Turn, abortSignal: AbortSignal) {
    try {
      const provider = createOpenAICompatible({ name: 'model', baseURL: env['MODEL_URL'] ?? '', apiKey: env['MODEL_KEY'] ?? '' })
      const { fullStream } = streamText({
        model: provider(env['MODEL'] ?? 'mock'),
        system: `You have noted: ${JSON.stringify(this.notes)}`,
        messages: this.turns.flatMap(messagesOf),
        tools: {
          note: tool({
            description: 'Notes a fact for later questions.',
            inputSchema: z.object({ fact: z.string() }),
            execute: ({ fact }) => ({ notes: this.notes.push(fact) }),
          }),
        },
        stopWhen: stepCountIs(5),
        abortSignal,
      })
      for await (const part of fullStream) {
        if (part.type === 'error') throw part.error
        if (part.type === 'text-delta') this._change(turn, { answer: turn.answer + part.text })
      }
      this._change(turn, { state: abortSignal.aborted ? 'stopped' : 'done' })
    } catch (error) {
      // A move or a crash ends the connection to the model. What has come until then stays.
      if (!abortSignal.aborted) console.warn('an answer was cut off:', error)
      this._change(turn, { state: abortSignal.aborted ? 'stopped' : 'cut off' })
    }
    this.stop = undefined
  }

  _change(turn: Turn, change: Partial<Turn>) {
    Object.assign(turn, change)
    for (const wake of this.followers.splice(0)) wake()
  }

  /** Gives the last answer as far as it is there, and then each further piece. */
  _follow() {
    const turn = this.turns.at(-1)
    let sent = 0
    return new ReadableStream<string>({
      pull: async (controller) => {
        if (turn?.state === 'answering' && sent === turn.answer.length) await new Promise<void>((wake) => this.followers.push(wake))
        controller.enqueue(turn?.answer.slice(sent) ?? '')
        sent = turn?.answer.length ?? 0
        if (turn?.state !== 'answering') controller.close()
      },
    }).pipeThrough(new TextEncoderStream())
  }
}

function messagesOf({ question, answer }: Turn): ModelMessage[] {
  const asked: ModelMessage = { role: 'user', content: question }
  return answer === '' ? [asked] : [asked, { role: 'assistant', content: answer }]
}
