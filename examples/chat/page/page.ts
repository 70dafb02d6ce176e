// This runs in the browser. The builder bundles it into index.html.
import type { Line } from '../room.ts'

const element = (id: string) => document.getElementById(id) ?? document.body
const create = (tag: string, textContent = '', className = '') => Object.assign(document.createElement(tag), { textContent, className })
const showStatus = (state: string, textContent = state) => Object.assign(element('status'), { className: state, textContent })
const showError = (error: Error) => showStatus('closed', error.message)

const name: string = (sessionStorage['name'] ??= `Guest ${Math.floor(100 + Math.random() * 900)}`)

async function ask(path: string, init?: RequestInit) {
  const response = await fetch(path, init)
  if (!response.ok) throw new Error(await response.text())
  return response.text()
}

ask('/greeting').then((greeting) => (element('greeting').textContent = `${greeting}, ${name}`), showError)

const input = document.querySelector('input')
element('form').addEventListener('submit', () => {
  if (!input?.value) return
  ask('/lines', { method: 'POST', body: new URLSearchParams({ name, text: input.value }) }).catch(showError)
  input.value = ''
})

// The browser reconnects by itself, and gets each line once.
const said = new EventSource('/feeds/said')
said.addEventListener('open', () => showStatus('open'))
said.addEventListener('error', () => showStatus('reconnecting'))
said.addEventListener('message', ({ data }) => {
  const line: Line = JSON.parse(data)
  const item = create('li', '', line.name === name ? 'own' : '')
  item.append(create('small', line.name), create('p', line.text))
  element('lines').appendChild(item).scrollIntoView()
})
