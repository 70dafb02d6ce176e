import { type Context, createContext } from 'preact'
import { useEffect, useLayoutEffect, useState } from 'preact/hooks'

/** Whether the theme is dark. A chart is a canvas, which must be drawn again in the other colours. */
export const IsDark: Context<boolean> = createContext(false)

/** Follows the system until the user chooses. */
export function useTheme(): readonly [isDark: boolean, toggle: () => void] {
  const [system] = useState(() => matchMedia('(prefers-color-scheme: dark)'))
  const current = (): string => localStorage.getItem('theme') ?? (system.matches ? 'dark' : 'light')
  const [theme, setTheme] = useState(current)
  useEffect(() => system.addEventListener('change', () => setTheme(current())), [])
  useLayoutEffect(() => document.documentElement.setAttribute('data-theme', theme), [theme])
  const toggle = (): void => {
    localStorage.setItem('theme', theme === 'dark' ? 'light' : 'dark')
    setTheme(current())
  }
  return [theme === 'dark', toggle]
}
