// This runs in the browser. The builder bundles it into index.html.
import { connect } from '@dwcp/gateway/client'
import type { News, Painter } from '../board.ts'
import { CELLS, COLOURS, SHADES } from '../picture.ts'

const ANIMALS = ['Otter', 'Heron', 'Lynx', 'Panda', 'Gecko', 'Finch', 'Koala', 'Moose']
const STATES = { connecting: 'Connecting…', open: 'Connected', reconnecting: 'Reconnecting. Strokes wait…', closed: 'Closed' }

const query = new URLSearchParams(location.search)
const random = (count: number) => Math.floor(Math.random() * count)
const name: string = query.get('name') ?? (sessionStorage['name'] ??= `${ANIMALS[random(ANIMALS.length)]} ${10 + random(90)}`)
const board = query.get('board') || 'lobby'

const element = (id: string) => document.getElementById(id) ?? document.body
const add = (parent: string, tag: string, properties: object) =>
  element(parent).appendChild(Object.assign(document.createElement(tag), properties))
const showStatus = (className: string, textContent: string) => Object.assign(element('status'), { className, textContent })
const showError = (error: Error) => showStatus('closed', error.message)

let colour = 1
for (const [index, [title, shade]] of Object.entries(COLOURS).entries()) {
  const choice = add('colours', 'input', { type: 'radio', name: 'colour', title, checked: index === colour })
  choice.addEventListener('change', () => (colour = index))
  choice.style.background = shade
}
const cells = Array.from({ length: CELLS }, (_, cell) => add('board', 'button', { ariaLabel: `cell ${cell}` }))
element('name').textContent = board
element('picture').setAttribute('href', `/objects/${encodeURIComponent(board)}/picture.svg`)

function show(news: News) {
  if ('present' in news) {
    element('present').replaceChildren()
    for (const one of news.present) add('present', 'li', { textContent: one, className: one === name ? 'own' : '' })
    return
  }
  const { cell, by, strokes } = news
  cells[cell]?.style.setProperty('--shade', SHADES[news.colour] ?? '')
  element('strokes').textContent = String(strokes)
  // The name of another painter follows their last stroke.
  for (const other of document.querySelectorAll('[data-by]')) if (other.getAttribute('data-by') === by) other.removeAttribute('data-by')
  if (by !== name && by !== '') cells[cell]?.setAttribute('data-by', by)
}

async function start() {
  const { title, gateways = [] }: { title?: string; gateways?: string[] } = await (await fetch('/settings')).json()
  if (title) document.title = element('title').textContent = title
  // If the node that has served this page dies, the client goes on at another, and each stroke counts once.
  const urls = ['', ...gateways].map((gateway) => `${gateway}/sockets/${encodeURIComponent(board)}?name=${encodeURIComponent(name)}`)
  const painter = await connect<Painter>(urls, { onState: (state) => showStatus(state, STATES[state]) })

  for (const [cell, button] of cells.entries()) {
    /** A cell is drawn small until its stroke is on disk. */
    const paint = () => {
      button.style.setProperty('--waiting', SHADES[colour] ?? '')
      button.classList.add('waiting')
      painter.paint(cell, colour).then(() => button.classList.remove('waiting'), showError)
    }
    button.addEventListener('pointerdown', ({ pointerId }) => {
      // A finger would otherwise stay with the cell that it has touched first.
      button.releasePointerCapture(pointerId)
      paint()
    })
    button.addEventListener('pointerenter', ({ buttons }) => buttons === 1 && paint())
    button.addEventListener('click', ({ detail: mouseClicks }) => mouseClicks === 0 && paint())
  }

  // Repeats until the connection is closed for good, which makes `look` throw.
  for (;;) {
    const { cells: colours, strokes, present, from } = await painter.look()
    for (const [cell, one] of colours.entries()) show({ cell, colour: one, by: '', strokes })
    show({ present })
    try {
      for await (const { event } of painter.news.entries({ from })) show(event)
    } catch (error) {
      // The page was away for so long that the feed no longer has what it has missed.
      if (Object(error).code !== 'ERR_PROGRAM_FEED_GAP') throw error
    }
  }
}

start().catch(showError)
