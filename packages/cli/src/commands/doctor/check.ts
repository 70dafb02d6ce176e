import { execFile } from 'node:child_process'
import { messageOf, withoutUndefined } from '@dwcp/base'

export interface Check {
  /** A short name for programs, which never changes. */
  readonly id: string
  readonly title: string
  /** `warning` means that it is there but does not work as it should. */
  readonly status: 'ok' | 'missing' | 'warning'
  /** Whether DWCP needs it. If anything else is missing, transfers are only slower or larger. */
  readonly needed: boolean
  /** What was found, or why it is missing. */
  readonly detail: string
  readonly remedy?: string
}

const TIMEOUT_MS = 5_000

export type Finding = Omit<Check, 'id' | 'title' | 'needed'>

export function ok(detail: string): Finding {
  return { status: 'ok', detail }
}

export function missing(detail: string, remedy?: string): Finding {
  return { status: 'missing', detail, ...withoutUndefined({ remedy }) }
}

export function warning(detail: string, remedy: string): Finding {
  return { status: 'warning', detail, remedy }
}

/** A check to run. If `find` throws, the result is `missing` with the error as the reason. */
export interface CheckDefinition {
  readonly id: string
  readonly title: string
  readonly needed?: boolean
  readonly find: () => Finding | Promise<Finding>
}

export async function runCheck({ id, title, needed = false, find }: CheckDefinition): Promise<Check> {
  try {
    return { id, title, needed, ...(await find()) }
  } catch (error) {
    return { id, title, needed, ...missing(messageOf(error)) }
  }
}

/** Runs a command of the host and returns its output. The result is undefined if there is no such command. */
export function hostCommand(
  file: string,
  ...words: readonly string[]
): Promise<{ readonly stdout: string; readonly failed?: string } | undefined> {
  return new Promise((resolve) => {
    execFile(file, words, { timeout: TIMEOUT_MS }, (error, stdout, stderr) => {
      if (error === null) resolve({ stdout })
      else resolve(error.code === 'ENOENT' ? undefined : { stdout, failed: stderr.trim() || error.message })
    })
  })
}
