// Gathers what an upgrade does, for whoever has ordered it. A program enters once, so there is one report.
import type { UpgradeReport, UpgradeWork } from '@dwcp/interface'

/** With these, the report fits into one reply. */
const MAX_NAMES = 100
const MAX_LENGTH = 300

export const noted: Readonly<Record<'kept' | 'added' | 'changed' | 'dropped' | 'mistyped' | 'transient' | 'warnings', Set<string>>> = {
  kept: new Set(),
  added: new Set(),
  changed: new Set(),
  dropped: new Set(),
  mistyped: new Set(),
  transient: new Set(),
  warnings: new Set(),
}

export function notedLists(): Pick<UpgradeReport, keyof typeof noted> {
  const list = (names: Set<string>): string[] => [...names].slice(0, MAX_NAMES).map((name) => name.slice(0, MAX_LENGTH))
  const { kept, added, changed, dropped, mistyped, transient, warnings } = noted
  return {
    kept: list(kept),
    added: list(added),
    changed: list(changed),
    dropped: list(dropped),
    ...(mistyped.size > 0 && { mistyped: list(mistyped) }),
    transient: list(transient),
    warnings: list(warnings),
  }
}

export function countByMethod(all: readonly { readonly method: string }[]): UpgradeWork[] {
  const counts = new Map<string, number>()
  for (const { method } of all) counts.set(method, (counts.get(method) ?? 0) + 1)
  return [...counts].slice(0, MAX_NAMES).map(([method, count]) => ({ method: method.slice(0, MAX_LENGTH), count }))
}
