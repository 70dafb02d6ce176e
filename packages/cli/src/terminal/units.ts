import { readBytes, readDuration } from '@dwcp/interface/internal'
import { usageError } from '../errors.js'

const BIT_UNITS: Readonly<Record<string, number>> = { bit: 1, k: 1e3, kbit: 1e3, m: 1e6, mbit: 1e6, g: 1e9, gbit: 1e9 }
const BINARY_STEPS = ['B', 'KiB', 'MiB', 'GiB', 'TiB'] as const

/**
 * Reads an amount of bytes: `64MiB`, `1Gi`, `10MB` (decimal), `4096` or `4096B`.
 *
 * @param name - The option that the amount belongs to, such as `--bytes`. Error messages begin with it.
 * @returns a whole number of bytes, at least 0.
 * @throws `ERR_CLI_USAGE`
 * @public
 */
export function parseBytes(text: string, name: string): number {
  return Math.round(readBytes(text) ?? refuse(text, name, 'an amount of bytes such as 64MiB, 1Gi, 10MB or 4096'))
}

/**
 * Reads a rate in bytes: `20MiB/s`; the `/s` may be left out.
 *
 * @returns bytes per second, at least 0.
 * @throws `ERR_CLI_USAGE`
 * @public
 */
export function parseByteRate(text: string, name: string): number {
  return readBytes(text.replace(/\/s$/, '')) ?? refuse(text, name, 'a rate such as 20MiB/s')
}

/**
 * Reads the rate of a link, in bits as links are sold: `500mbit`, `500m`, `1gbit`; a `/s` may follow, and case does not matter.
 *
 * @returns bits per second, above 0.
 * @throws `ERR_CLI_USAGE`
 * @public
 */
export function parseBitRate(text: string, name: string): number {
  const what = 'a rate in bits above 0, such as 500mbit or 1gbit'
  const value = amount(text.replace(/\/s$/, '').toLowerCase(), name, BIT_UNITS, 'bit', what)
  if (value === 0) refuse(text, name, what)
  return value
}

/**
 * Reads a duration: `100ms`, `1.5s`, `2min` or `2m`, `1h30m`, `7d`. The unit must be there.
 *
 * @returns milliseconds, at least 0.
 * @throws `ERR_CLI_USAGE`
 * @public
 */
export function parseDuration(text: string, name: string): number {
  return readDuration(text) ?? refuse(text, name, 'a duration such as 100ms, 1.5s, 2min, 1h30m or 7d')
}

/**
 * Reads a share: `0.1%` or `0.001`.
 *
 * @returns a ratio from 0 up to, not including, 1.
 * @throws `ERR_CLI_USAGE`
 * @public
 */
export function parseRatio(text: string, name: string): number {
  const value = amount(text, name, { '%': 0.01, '': 1 }, '', 'a share below 100%, such as 0.1% or 0.001')
  if (value >= 1) refuse(text, name, 'a share below 100%, such as 0.1% or 0.001')
  return value
}

/** Returns the parser of an option that takes a whole number. It throws `ERR_CLI_USAGE`. */
export function wholeNumber(min: number, max: number = Number.MAX_SAFE_INTEGER): (text: string, name: string) => number {
  return (text, name) => {
    if (/^\d+$/.test(text) && Number(text) >= min && Number(text) <= max) return Number(text)
    return refuse(text, name, `a whole number from ${min} to ${max}`)
  }
}

/** Formats bytes with three significant digits, such as `12.5 MiB`. */
export function formatBytes(bytes: number): string {
  let value = bytes
  let step = 0
  while (Math.abs(value) >= 1024 && step < BINARY_STEPS.length - 1) {
    value /= 1024
    step++
  }
  return `${step === 0 ? Math.round(value) : threeDigits(value)} ${BINARY_STEPS[step] ?? 'B'}`
}

export function formatByteRate(bytesPerSecond: number): string {
  return `${formatBytes(bytesPerSecond)}/s`
}

/** Formats how long some bytes have taken, such as `2 s, 5 MiB/s`. */
export const formatSpeed = (bytes: number, ms: number): string => `${formatDuration(ms)}, ${formatByteRate((bytes * 1000) / ms)}`

/** Formats a rate in bits, such as `500 Mbit/s`. */
export function formatBitRate(bitsPerSecond: number): string {
  if (bitsPerSecond >= 1e9) return `${threeDigits(bitsPerSecond / 1e9)} Gbit/s`
  return bitsPerSecond >= 1e6 ? `${threeDigits(bitsPerSecond / 1e6)} Mbit/s` : `${threeDigits(bitsPerSecond / 1e3)} kbit/s`
}

/** Formats a duration, such as `1.25 s`, `12.5 ms` or `80 µs`. */
export function formatDuration(ms: number): string {
  if (ms >= 1000) return `${threeDigits(ms / 1000)} s`
  return ms >= 1 || ms === 0 ? `${threeDigits(ms)} ms` : `${threeDigits(ms * 1000)} µs`
}

/** Formats a count with separators, such as `12,345`. */
export function formatCount(count: number): string {
  return count.toLocaleString('en-US')
}

function threeDigits(value: number): string {
  const size = Math.abs(value)
  return value.toFixed(size >= 99.95 || Number.isInteger(value) ? 0 : size >= 9.995 ? 1 : 2)
}

function amount(text: string, name: string, units: Readonly<Record<string, number>>, without: string, what: string): number {
  const [, number, unit] = /^(\d{1,15}(?:\.\d{1,9})?)\s?([A-Za-z%]*)$/.exec(text) ?? []
  const unitName = unit === '' ? without : unit
  const factor = unitName !== undefined && Object.hasOwn(units, unitName) ? units[unitName] : undefined
  if (number === undefined || factor === undefined) refuse(text, name, what)
  const value = Number(number) * factor
  if (value > Number.MAX_SAFE_INTEGER) refuse(text, name, what)
  return value
}

function refuse(text: string, name: string, what: string): never {
  throw usageError(`${name} ${text}: write ${what}`)
}

/** Absent unless the command of an image was started again. */
export const restartsText = (restarts = 0): string | undefined =>
  restarts === 0 ? undefined : `${restarts} ${restarts === 1 ? 'restart' : 'restarts'}`
