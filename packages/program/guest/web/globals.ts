// Completes the engine's Web APIs. The runtime imports this first, since its other files refer to these globals while they load.
import './headers.js'
import './url.js'
import { tag } from './idl.js'

tag(TextEncoder, TextDecoder)
