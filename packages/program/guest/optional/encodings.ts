// A TextDecoder for UTF-16 and the encodings of one byte, such as Latin-1. The tables of Chinese, Japanese and Korean are left out.
import { TextDecoder as Decoder, normalizeEncoding } from '@exodus/bytes/encoding-lite.js'
import { tag } from '../web/idl.js'

const MULTI_BYTE = /^(gbk|gb18030|big5|euc-jp|iso-2022-jp|shift_jis|euc-kr)$/

class TextDecoder extends Decoder {
  constructor(label: unknown = 'utf-8', options?: { fatal?: boolean; ignoreBOM?: boolean }) {
    if (MULTI_BYTE.test(normalizeEncoding(String(label)) ?? ''))
      throw new RangeError(`a program cannot decode ${String(label)}; use a library such as @exodus/bytes`)
    super(String(label), options)
  }
}

tag(TextDecoder)
Object.assign(globalThis, { TextDecoder })
