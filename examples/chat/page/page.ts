// This runs in the browser. The builder bundles it into index.html.
import { connect } from '@dwcp/gateway/client'
import type { Guest } from '../room.ts'

const element = (id: string) => document.getElementById(id) ?? document.body
const create = (tag: string, textContent = '', className = '') => Object.assign(document.createElement(tag), { textContent, className })
const showStatus = (state: string, textContent = state) => Object.assign(element('status'), { className: state, textContent })
const showError = (error: Error) => showStatus('closed', error.message)

const name: string = (sessionStorage['name'] ??= `Guest ${Math.floor(100 + Math.random() * 900)}`)

async function chat() {
  // The client reconnects by itself, and each call counts once.
  const guest = await connect<Guest>(`/sockets?name=${encodeURIComponent(name)}`, { onState: (state) => showStatus(state) })
  element('greeting').textContent = await guest.greeting()

  const input = document.querySelector('input')
  element('form').addEventListener('submit', () => {
    if (!input?.value) return
    guest.say(input.value).catch(showError)
    input.value = ''
  })

  // Repeats until the connection is closed for good.
  for (;;) {
    try {
      for await (const line of guest.said) {
        const item = create('li', '', line.name === name ? 'own' : '')
        item.append(create('small', line.name), create('p', line.text))
        element('lines').appendChild(item).scrollIntoView()
      }
    } catch (error) {
      // The room no longer has the next line, as after a long absence or a revert. So the page begins again with what it has.
      if (Object(error).code !== 'ERR_PROGRAM_FEED_GAP') throw error
      element('lines').replaceChildren()
    }
  }
}

chat().catch(showError)
