/** What a program gets only if its code has one of these words: the files of guest/optional. Each may use those before it. */
const WORDS: Readonly<Record<string, RegExp>> = {
  clone: /\bstructuredClone\b/,
  encodings: /\bTextDecoder(Stream)?\b(?!\(("utf-?8"|\)))/i,
  events: /\b(Abort(Controller|Signal)|EventTarget|CustomEvent|(new|extends|instanceof) Event)\b|\.signal\b|[{,] signal( }|,)/,
  streams:
    /\b(Readable(Byte)?|Writable|Transform|Text(En|De)coder)Stream|QueuingStrategy\b|\.(getReader|pipeTo|pipeThrough|tee|stream)\(|\.body\??\.(cancel|locked|values)\b/,
  blobs: /\b(Blob|[Ff]ormData|(new|extends|instanceof) File)\b|\.blob\(/,
  // The engine's own `digest` is right.
  subtle: /(?<![-\w])subtle(?![-\w]|\.digest\b)|\bCryptoKey\b/,
  // A library that only asks whether there is an Intl, or a Segmenter, can do without.
  intl: /(?<!typeof )\bIntl\b(?!\??\.Segmenter)/,
  casing: /\btoLocale(Upper|Lower)Case\b/,
  collation: /\b(localeCompare|Collator)\b/,
  numbers: /\b(toLocaleString|NumberFormat)\b/,
  dates: /\b(toLocale(Date|Time)?String|DateTimeFormat)\b/,
}

/** The names of the optional parts that a bundle needs, in the order in which they are evaluated. */
export function partsFor(code: string): string[] {
  const parts = Object.entries(WORDS).flatMap(([name, words]) => (words.test(code) ? [name] : []))
  return parts.includes('dates') && /\btimeZone\b/.test(code) ? [...parts, 'zones'] : parts
}

/** The options of `crypto.subtle` that builds of 3.2.0 and before have ignored, each with the words that code has if it uses one. */
const IGNORED_OPTIONS: Readonly<Record<string, readonly RegExp[]>> = {
  'the hash of PBKDF2': [/\bderive(Bits|Key)\b/, /PBKDF2/i],
  'the hash of HKDF': [/\bderive(Bits|Key)\b/, /HKDF/i],
  'the default length of an HMAC key': [/\bderiveKey\b/, /HMAC/i],
  'the tagLength of AES-GCM': [/\btagLength\b/],
  'the length of AES-CTR': [/AES-CTR/i],
  'the saltLength of RSA-PSS': [/\bsaltLength\b/],
  'the label of RSA-OAEP': [/RSA-OAEP/i, /\blabel\b/],
}

/** Those that a bundle seems to use. A node warns of them at an upgrade from such a build. */
export function formerlyIgnoredIn(code: string): string[] {
  if (!WORDS['subtle']?.test(code)) return []
  return Object.entries(IGNORED_OPTIONS).flatMap(([option, words]) => (words.every((word) => word.test(code)) ? [option] : []))
}
