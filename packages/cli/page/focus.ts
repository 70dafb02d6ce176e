import { type Context, createContext } from 'preact'
import { useContext, useEffect, useMemo, useState } from 'preact/hooks'
import { DASHBOARD_LIMIT } from '../src/connection/fleet-counts.js'
import type { FleetView } from '../src/connection/fleet-view.js'
import { api } from './connection.js'
import { usePolled } from './polling.js'

/** What the user looks at: the words of a filter, and the name of a node or a workload. */
interface Focus {
  readonly match: string
  readonly name: string
}

type SetFocus = (change: (last: Focus) => Focus) => void

const MATCH_LENGTH_MAX = 256

export const Focusing: Context<SetFocus> = createContext<SetFocus>(() => undefined)

/** Of a large fleet the command sends only a page. This asks for one that also has what the user looks at. */
export function useFocusedFleet(sent: FleetView, isLive: boolean): readonly [FleetView, SetFocus] {
  const [{ match, name }, setFocus] = useState<Focus>({ match: '', name: '' })
  const isWanted = sent.isPage === true && match + name !== ''
  const args = { limit: DASHBOARD_LIMIT, match: match.slice(0, MATCH_LENGTH_MAX), names: [name] }
  const { value } = usePolled((options) => api.call('fleet', args, options), isLive && isWanted, undefined, JSON.stringify(args))
  const focused = useMemo(() => {
    if (!isWanted || value === undefined) return sent
    const { nodes, workloads, off, unloaded = [], links } = value
    return { ...sent, nodes, workloads, off, unloaded, links }
  }, [sent, value, isWanted])
  return [focused, setFocus]
}

/** Tells what the user looks at, for as long as the component is shown. */
export function useFocus(part: keyof Focus, text: string): void {
  const setFocus = useContext(Focusing)
  useEffect(() => {
    if (text === '') return undefined
    setFocus((last) => ({ ...last, [part]: text }))
    return () => setFocus((last) => (last[part] === text ? { ...last, [part]: '' } : last))
  }, [part, text])
}
