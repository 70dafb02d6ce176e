// Completes the engine's Web APIs. The runtime imports this first, since its other files refer to these globals while they load.
import './headers.js'
import './url.js'
import { tag } from './idl.js'

const MAX_RANDOM_BYTES = 65_536

tag(TextEncoder, TextDecoder)
// The engine fills any view, and has other errors.
const fillRandom = crypto.getRandomValues.bind(crypto)
Object.defineProperty(crypto, 'getRandomValues', {
  configurable: true,
  writable: true,
  value: function getRandomValues(view: Uint8Array<ArrayBuffer>) {
    if (!ArrayBuffer.isView(view) || !/int/i.test(view[Symbol.toStringTag]))
      throw new DOMException('getRandomValues takes a typed array of integers', 'TypeMismatchError')
    if (view.byteLength > MAX_RANDOM_BYTES)
      throw new DOMException(`getRandomValues fills at most ${MAX_RANDOM_BYTES} bytes`, 'QuotaExceededError')
    return fillRandom(view)
  },
})
// The engine keeps no last match, and these would silently be undefined.
for (const name of [...'123456789'.split('').map((digit) => `$${digit}`), 'lastMatch', 'lastParen', 'leftContext', 'rightContext']) {
  Object.defineProperty(RegExp, name, {
    configurable: true,
    get() {
      throw new TypeError(`a program has no RegExp.${name}; use the result of exec or match`)
    },
  })
}
