// Completes the engine's Web APIs. The runtime imports this first, since its other files refer to these globals while they load.
import './headers.js'
import './url.js'
import { tag } from './idl.js'

tag(TextEncoder, TextDecoder)
// The engine keeps no last match, and these would silently be undefined.
for (const name of [...'123456789'.split('').map((digit) => `$${digit}`), 'lastMatch', 'lastParen', 'leftContext', 'rightContext']) {
  Object.defineProperty(RegExp, name, {
    configurable: true,
    get() {
      throw new TypeError(`a program has no RegExp.${name}; use the result of exec or match`)
    },
  })
}
