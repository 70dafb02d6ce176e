import { type ApiClient, createApiClient } from '@dwcp/gateway/client'
import { useEffect, useState } from 'preact/hooks'
import type { DashboardState } from '../src/dashboard/dashboard-state.js'
import { loginToken } from './route.js'

interface Dashboard {
  readonly state?: DashboardState
  readonly connection: 'open' | 'lost' | 'refused'
}

/** The command repeats the state more often than this, even while it waits for its node. */
const SILENCE_MS = 15_000

/** The command passes these calls on to its node. The session's cookie stands in for a token. */
export const api: ApiClient = createApiClient(location.origin + location.pathname.replace(/[^/]*$/, ''))

/** Logs in if the address has a token, and follows the state for as long as the page is open. */
export function useDashboard(): Dashboard {
  const [dashboard, setDashboard] = useState<Dashboard>({ connection: 'open' })
  useEffect(() => {
    const fail = (connection: Dashboard['connection']): void => setDashboard((last) => ({ ...last, connection }))
    const listen = (): void => {
      const events = new EventSource('events')
      let silence: number | undefined
      events.addEventListener('message', ({ data }) => {
        setDashboard({ state: JSON.parse(data), connection: 'open' })
        clearTimeout(silence)
        silence = window.setTimeout(() => {
          events.close()
          fail('lost')
          listen()
        }, SILENCE_MS)
      })
      // The browser reconnects by itself, unless the server has answered with an error.
      events.addEventListener('error', () => {
        clearTimeout(silence)
        fail(events.readyState === EventSource.CLOSED ? 'refused' : 'lost')
      })
    }
    const token = loginToken()
    if (token === '') return listen()
    history.replaceState(null, '', location.pathname)
    fetch('login', { method: 'POST', body: JSON.stringify({ token }) }).then(listen, listen)
  }, [])
  return dashboard
}
