import { isDwcpError } from '@dwcp/interface'
import { gatewayError } from '../errors.js'

interface Kept {
  /** The digest of the request's body. */
  readonly body: string
  readonly answer: Promise<string | Uint8Array>
}

/** Two generations are kept, so that between this and twice as much is remembered. */
const GENERATION_BYTES = 16 * 2 ** 20
/** About what an entry takes beside its answer. */
const ENTRY_BYTES = 400

/** The latest answers to calls with an idempotency key. A workload keeps those of only its last 1,024 callers. */
export class KeptAnswers {
  #current = new Map<string, Kept>()
  #former = new Map<string, Kept>()
  #bytes = 0

  /** Gives the answer to the first call under this name. @throws `ERR_GATEWAY_KEY_REUSED` */
  async once(name: string, body: string, call: () => Kept['answer']): Kept['answer'] {
    const known = this.#current.get(name) ?? this.#former.get(name)
    if (known?.body === body) return known.answer
    if (known) throw gatewayError('ERR_GATEWAY_KEY_REUSED', 'this Idempotency-Key was used with another body: give each call its own')
    const generation = this.#current
    const answer = call()
    generation.set(name, { body, answer })
    try {
      this.#count((await answer).length)
    } catch (error) {
      // A method that throws was carried out. After any other error, only the workload knows.
      if (isDwcpError(error, 'ERR_PROGRAM_THREW')) this.#count(error.message.length + (error.stack?.length ?? 0))
      else generation.delete(name)
    }
    return answer
  }

  #count(answerBytes: number): void {
    this.#bytes += ENTRY_BYTES + answerBytes
    if (this.#bytes < GENERATION_BYTES) return
    this.#former = this.#current
    this.#current = new Map()
    this.#bytes = 0
  }
}
