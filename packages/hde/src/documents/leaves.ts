import { isUint8Array } from 'node:util/types'
import { corrupt } from '../errors.js'
import { codeInteger } from './integers.js'
import type { Coder, Odds } from './range-coder.js'
import type { Session } from './session.js'
import { Extension, Float, KINDS, type Node, Opaque } from './tree.js'

/** Codes a leaf that is neither a text nor a number with few decimals. Its bits have even odds, and its bytes go into the payload. */
export function codeRareLeaf(session: Session, kind: number, node: Node, lengths: Odds): Node {
  const { coder } = session
  switch (kind) {
    case KINDS.null:
      return null
    case KINDS.false:
      return false
    case KINDS.true:
      return true
    case KINDS.float:
      return codeFloat64(coder, typeof node === 'number' ? node : 0)
    case KINDS.double:
      return new Float(64, codeFloat64(coder, node instanceof Float ? node.value : 0))
    case KINDS.single:
      return new Float(32, codeFloat32(coder, node instanceof Float ? node.value : 0))
    case KINDS.wide:
      return codeWide(coder, typeof node === 'bigint' ? node : 0n)
    case KINDS.bytes:
      return codeBytes(session, isUint8Array(node) ? node : NOTHING, lengths)
    case KINDS.extension: {
      const type = coder.bits(node instanceof Extension ? node.type & 0xff : 0, 8)
      return new Extension((type << 24) >> 24, codeBytes(session, node instanceof Extension ? node.bytes : NOTHING, lengths))
    }
    case KINDS.opaque:
      return new Opaque(codeBytes(session, node instanceof Opaque ? node.bytes : NOTHING, lengths))
    default:
      throw corrupt('a value of an unknown kind')
  }
}

const NOTHING = new Uint8Array()
const WORD = new DataView(new ArrayBuffer(8))

function codeFloat64(coder: Coder, value: number): number {
  WORD.setFloat64(0, value)
  const high = coder.bits(WORD.getUint32(0), 32)
  const low = coder.bits(WORD.getUint32(4), 32)
  WORD.setUint32(0, high)
  WORD.setUint32(4, low)
  return WORD.getFloat64(0)
}

function codeFloat32(coder: Coder, value: number): number {
  WORD.setFloat32(0, value)
  WORD.setUint32(0, coder.bits(WORD.getUint32(0), 32))
  return WORD.getFloat32(0)
}

/** Codes an integer in 64 bits, after one bit that tells negative integers from those above 2^63. */
function codeWide(coder: Coder, value: bigint): bigint {
  const isNegative = coder.bits(value < 0n ? 1 : 0, 1) === 1
  const high = coder.bits(Number(BigInt.asUintN(32, value >> 32n)), 32)
  const low = coder.bits(Number(BigInt.asUintN(32, value)), 32)
  const bits = (BigInt(high) << 32n) | BigInt(low)
  return isNegative ? BigInt.asIntN(64, bits) : bits
}

function codeBytes({ coder, payload, budget }: Session, bytes: Uint8Array, lengths: Odds): Uint8Array {
  const lengthBytes = codeInteger(coder, lengths, bytes.length)
  budget.spendBytes(lengthBytes)
  return payload.bytes(bytes, lengthBytes)
}
