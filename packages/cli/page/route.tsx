import type { VNode } from 'preact'
import { useEffect, useState } from 'preact/hooks'

/** The part of the address that says what is shown: `#/workloads/cart` is the view `workloads` with the name `cart`. */
export interface Route {
  readonly view: string
  readonly name: string
}

/** A fragment that is no route is the token of a login link. */
export const loginToken = (): string => (location.hash.startsWith('#/') ? '' : location.hash.slice(1))

/** The address of a view. `on` lists the workloads on the node of that name. */
export const hrefOf = (view: '' | 'workloads' | 'specs' | 'on' | 'jobs' | 'nodes' | 'cluster', name?: string): string =>
  name === undefined ? `#/${view}` : `#/${view}/${encodeURIComponent(name).replaceAll('%2F', '/')}`

/** Follows the address of the page. */
export function useRoute(): Route {
  const [route, setRoute] = useState(currentRoute)
  // A new login link differs only in its fragment, for which a browser does not load the page again.
  useEffect(() => addEventListener('hashchange', () => (loginToken() === '' ? setRoute(currentRoute()) : location.reload())), [])
  return route
}

/** The name of a workload, which leads to its page. */
export function WorkloadLink({ name }: { readonly name: string }): VNode {
  return (
    <a class="name" href={hrefOf('workloads', name)}>
      {name}
    </a>
  )
}

function currentRoute(): Route {
  const [, view = '', name = ''] = /^#\/([^/]*)\/?(.*)$/.exec(location.hash) ?? []
  try {
    return { view, name: decodeURIComponent(name) }
  } catch {
    return { view, name }
  }
}
