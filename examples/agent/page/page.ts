// This runs in the browser, and keeps nothing but the name of its chat.
import type { Turn } from '../agent.ts'

const RETRY_MS = 1000

const element = (id: string) => document.getElementById(id) ?? document.body
const chat = `/objects/${(localStorage['chat'] ??= crypto.randomUUID())}`

function itemsOf({ question, answer, state }: Turn) {
  const asked = Object.assign(document.createElement('li'), { className: 'question', textContent: question })
  const answered = Object.assign(document.createElement('li'), { className: 'answer', textContent: answer })
  answered.dataset['state'] = state
  return [asked, answered]
}

async function get(path: string) {
  const response = await fetch(chat + path)
  if (!response.ok) throw new Error(`the status is ${response.status}`)
  return response
}

/** Shows the chat, and follows an answer that is under way. A reload, a new question and a lost connection all begin here. */
async function show(): Promise<void> {
  try {
    const turns: Turn[] = await (await get('/turns')).json()
    const items = turns.flatMap(itemsOf)
    element('turns').replaceChildren(...items)
    const last = items.at(-1)
    last?.scrollIntoView()
    if (last === undefined || turns.at(-1)?.state !== 'answering') return
    let textContent = ''
    const write = (piece: string) => Object.assign(last, { textContent: (textContent += piece) }).scrollIntoView()
    await (await get('/answer')).body?.pipeThrough(new TextDecoderStream()).pipeTo(new WritableStream({ write }))
  } catch {
    await new Promise((resolve) => setTimeout(resolve, RETRY_MS))
  }
  return show()
}

async function ask(input: HTMLInputElement) {
  const response = await fetch(`${chat}/turns`, { method: 'POST', body: input.value })
  if (!response.ok) throw new Error(await response.text())
  input.value = ''
  await show()
}

const input = document.querySelector('input')
const report = (error: Error) => alert(error.message)
element('form').addEventListener('submit', () => void (input?.value && ask(input).catch(report)))
element('stop').addEventListener('click', () => void fetch(`${chat}/answer`, { method: 'DELETE' }).catch(report))
void show()
