// A TextDecoder for UTF-16 and the encodings of one byte, such as Latin-1. The tables of Chinese, Japanese and Korean are left out.
import { TextDecoder as Decoder, normalizeEncoding } from '@exodus/bytes/encoding-lite.js'
import { tag } from '../web/idl.js'

const MULTI_BYTE = /^(gbk|gb18030|big5|euc-jp|iso-2022-jp|shift_jis|euc-kr)$/

const EngineDecoder = globalThis.TextDecoder

class TextDecoder extends Decoder {
  /** The library does not recognise the engine's decoder, and would read UTF-8 byte by byte. */
  readonly #utf8: InstanceType<typeof EngineDecoder> | undefined

  constructor(label: unknown = 'utf-8', options?: { fatal?: boolean; ignoreBOM?: boolean }) {
    if (MULTI_BYTE.test(normalizeEncoding(String(label)) ?? ''))
      throw new RangeError(`a program cannot decode ${String(label)}; use a library such as @exodus/bytes`)
    super(String(label), options)
    if (this.encoding === 'utf-8') this.#utf8 = new EngineDecoder('utf-8', { fatal: this.fatal, ignoreBOM: this.ignoreBOM })
  }

  override decode(...given: Parameters<InstanceType<typeof Decoder>['decode']>): string {
    return this.#utf8 === undefined ? super.decode(...given) : this.#utf8.decode(...given)
  }
}

tag(TextDecoder)
Object.assign(globalThis, { TextDecoder })
