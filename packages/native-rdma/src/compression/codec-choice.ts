import { addonWith, type Backend } from '../addon/addon.js'
import type { Lz4Codec, ZstdBackend, ZstdCodec } from './codec-backend.js'
import { javaScriptLz4, javaScriptZstd } from './codec-js.js'
import { nativeLz4, nativeZstd } from './codec-native.js'

export interface Codecs {
  readonly zstd: ZstdCodec
  readonly lz4: Lz4Codec
}

let codecs: Codecs | undefined

/** The codecs of this host. The first call chooses them. */
export function chosenCodecs(): Codecs {
  if (codecs === undefined) {
    const zstd = addonWith('zstd')
    const lz4 = addonWith('lz4')
    codecs = {
      zstd: zstd.addon ? nativeZstd(zstd.addon, zstd.backend) : javaScriptZstd(zstd.backend.reason),
      lz4: lz4.addon ? nativeLz4(lz4.addon, lz4.backend) : javaScriptLz4(lz4.backend.reason),
    }
  }
  return codecs
}

/** Which implementation serves each codec on this host, and why. @public */
export function codecBackend(): { readonly zstd: ZstdBackend; readonly lz4: Backend } {
  const { zstd, lz4 } = chosenCodecs()
  return { zstd: zstd.backend, lz4: lz4.backend }
}
