import { setMaxListeners } from 'node:events'

/** A controller for a signal to which any number may listen, such as that of a part which closes. Node warns of more than ten otherwise. */
export class SharedAbort extends AbortController {
  constructor() {
    super()
    setMaxListeners(0, this.signal)
  }
}
