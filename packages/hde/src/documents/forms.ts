import { corrupt } from '../errors.js'
import { msgpackOfNode, nodeOfMsgpack } from './msgpack.js'
import { type Node, Opaque } from './tree.js'
import { MAX_DEPTH } from './value-columns.js'
import { type ChangeValue, type JsonValue, jsonOfNode, nodeOfJson, nodeOfValue, textOfJson, valueOfNode } from './values.js'

/** A form of documents: how they are converted to nodes and back. */
export interface Form<Document> {
  /** The number of the form in frames. */
  readonly code: number
  nodeOf(document: Document): Node
  /** Converts a node back. The node comes from a peer, so anything in it may be invalid. */
  documentOf(node: Node): Document
  /** Returns bytes that are equal only for equal documents. They are used for digests, and as a reference for compression. */
  canonical(documents: readonly (Document | undefined)[]): Uint8Array
}

export const JSON_VALUES: Form<JsonValue> = {
  code: 0,
  nodeOf: (document) => nodeOfJson(document, MAX_DEPTH) ?? new Opaque(Buffer.from(textOfJson(document))),
  documentOf: (node) => (node instanceof Opaque ? parseJson(node.bytes) : jsonOfNode(node)),
  canonical: (documents) => Buffer.from(JSON.stringify(documents)),
}

/** JSON texts. A text is kept as bytes if parsing and writing it would change any of them. */
export const JSON_TEXTS: Form<Uint8Array> = {
  code: 1,
  nodeOf: nodeOfJsonText,
  documentOf: (node) => (node instanceof Opaque ? node.bytes : new Uint8Array(Buffer.from(JSON.stringify(jsonOfNode(node))))),
  canonical: joined,
}

export const MSGPACK: Form<Uint8Array> = {
  code: 2,
  nodeOf: (document) => nodeOfMsgpack(document, MAX_DEPTH) ?? new Opaque(document),
  documentOf: (node) => (node instanceof Opaque ? node.bytes : msgpackOfNode(node)),
  canonical: joined,
}

/** The forms of documents that are bytes, by their names in options. */
export const BYTE_FORMS: Readonly<Record<'json' | 'msgpack', Form<Uint8Array>>> = { json: JSON_TEXTS, msgpack: MSGPACK }

export const CHANGES: Form<ChangeValue> = {
  code: 3,
  nodeOf: (document) => nodeOfValue(document, MAX_DEPTH),
  documentOf: valueOfNode,
  canonical: (documents) =>
    joined(documents.map((document) => (document === undefined ? undefined : msgpackOfNode(nodeOfValue(document, MAX_DEPTH))))),
}

function nodeOfJsonText(document: Uint8Array): Node {
  try {
    const text = Buffer.from(document.buffer, document.byteOffset, document.byteLength).toString()
    const value: JsonValue = JSON.parse(text)
    const isSame = Buffer.compare(Buffer.from(JSON.stringify(value)), document) === 0
    return (isSame ? nodeOfJson(value, MAX_DEPTH) : undefined) ?? new Opaque(document)
  } catch (error) {
    if (error instanceof SyntaxError || error instanceof RangeError) return new Opaque(document)
    throw error
  }
}

function parseJson(bytes: Uint8Array): JsonValue {
  try {
    return JSON.parse(Buffer.from(bytes).toString())
  } catch (error) {
    throw corrupt('a text that is not JSON', {}, error)
  }
}

const LENGTH_BYTES = 4

function joined(documents: readonly (Uint8Array | undefined)[]): Uint8Array {
  return Buffer.concat(
    documents.flatMap((document) => {
      const length = Buffer.alloc(LENGTH_BYTES)
      length.writeUInt32LE(document === undefined ? 2 ** 32 - 1 : document.length)
      return document === undefined ? [length] : [length, document]
    }),
  )
}
