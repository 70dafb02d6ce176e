// Blob, File and FormData, and forms as bodies. https://www.rfc-editor.org/rfc/rfc7578
import * as library from 'formdata-node'
import { textOf } from '../bytes.js'
import { shared } from '../host.js'
import { FormData as Form } from '../web/form-data.js'

// The library keeps a type in the case in which it was given, and lacks `bytes`.
const typeOf: unknown = Reflect.get(Object(Object.getOwnPropertyDescriptor(library.Blob.prototype, 'type')), 'get')
Object.defineProperty(library.Blob.prototype, 'type', {
  get() {
    return String(Reflect.apply(Object(typeOf), this, [])).toLowerCase()
  },
})
Object.assign(library.Blob.prototype, {
  async bytes(this: Blob) {
    return new Uint8Array(await this.arrayBuffer())
  },
})
// The library's stream throws if it is cancelled. Without streams the method must go, since the library would read inner Blobs by it.
const { streamOf } = shared
Object.assign(library.Blob.prototype, {
  stream:
    streamOf &&
    function stream(this: Blob) {
      return streamOf(contentOf(this))
    },
})
Object.assign(globalThis, { Blob: library.Blob, File: library.File, FormData: Form })

async function* contentOf(blob: Blob): AsyncGenerator<Uint8Array> {
  yield new Uint8Array(await blob.arrayBuffer())
}

const PARAMETER = /;\s*([\w*-]+)=(?:"([^"]*)"|([^;\s"]*))/g

const quoted = (name: string): string => `"${name.replaceAll(/["\r\n]/g, encodeURIComponent)}"`
const withCrLf = (text: string): string => text.replaceAll(/\r\n?|\n/g, '\r\n')
const unquoted = (text: string): string => text.replaceAll(/%(22|0D|0A)/g, decodeURIComponent)

function write(form: FormData): Blob {
  const boundary = crypto.randomUUID()
  const parts = [...form].flatMap(([name, value]) => {
    const file =
      typeof value === 'string' ? '' : `; filename=${quoted(value.name)}\r\nContent-Type: ${value.type || 'application/octet-stream'}`
    const content = typeof value === 'string' ? withCrLf(value) : value
    return [`--${boundary}\r\nContent-Disposition: form-data; name=${quoted(withCrLf(name))}${file}\r\n\r\n`, content, '\r\n']
  })
  return new Blob([...parts, `--${boundary}--\r\n`], { type: `multipart/form-data; boundary=${boundary}` })
}

function read(bytes: Uint8Array, type: string): FormData {
  const form = new FormData()
  if (/^application\/x-www-form-urlencoded/i.test(type)) {
    for (const [name, value] of new URLSearchParams(textOf(bytes))) form.append(name, value)
    return form
  }
  const boundary = /^multipart\/form-data;.*boundary="?([^";]+)/i.exec(type)?.[1]
  if (boundary === undefined) throw new TypeError(`the body is no form: its content type is "${type}"`)
  // One character for each byte, so that places in the text are places in the bytes.
  let text = '\r\n'
  for (let at = 0; at < bytes.length; at += 8192) text += Reflect.apply(String.fromCharCode, undefined, bytes.subarray(at, at + 8192))
  const mark = `\r\n--${boundary}`
  for (let start = text.indexOf(mark); !text.startsWith('--', start + mark.length);) {
    const split = text.indexOf('\r\n\r\n', start + mark.length)
    const end = text.indexOf(mark, start + mark.length)
    if (start < 0 || split < 0 || end < split) throw new TypeError('the form is cut off')
    const head = textOf(bytes.subarray(start, split - 2))
    const content = /^content-transfer-encoding: *base64/im.test(head)
      ? Uint8Array.from(atob(text.slice(split + 4, end)), (character) => character.charCodeAt(0))
      : bytes.subarray(split + 2, end - 2)
    const [name, file] = namesIn(head)
    const options = { type: /^content-type: *(.*)/im.exec(head)?.[1] ?? 'text/plain' }
    form.append(name, file === undefined ? textOf(content) : new File([content.slice()], file, options))
    start = end
  }
  return form
}

/** Browsers quote each name. Other clients, such as that of .NET, leave the quotes out, and encode the name of a file (RFC 8187). */
function namesIn(head: string): [name: string, file: string | undefined] {
  const line = /^content-disposition:([^\r\n]*)/im.exec(head)?.[1] ?? ''
  const parameters = new Map<string, string>()
  // Some clients write a quote as `\"`. Browsers send a backslash as it is, so that cannot be told from the end of a name.
  if (line.replaceAll(PARAMETER, '').includes('"')) throw new TypeError('a name in the form has a quote that is not written as %22')
  for (const [, key = '', inQuotes, bare = ''] of line.matchAll(PARAMETER))
    parameters.set(key.toLowerCase(), inQuotes === undefined ? bare : unquoted(inQuotes))
  const name = parameters.get('name')
  if (name === undefined) throw new TypeError('a part of the form has no name')
  const encoded = /^utf-8'[^']*'(.*)/i.exec(parameters.get('filename*') ?? '')?.[1]
  return [name, encoded === undefined ? parameters.get('filename') : decodeURIComponent(encoded)]
}

shared.forms = { write, read }
