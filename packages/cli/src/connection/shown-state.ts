/** What lists show for a spec: the status of its workloads, and beside it the halt of its rollout. Specs of other kinds have only a state. */
export const shownState = ({ state, status }: { readonly state: string; readonly status?: string | undefined }): string =>
  status === undefined ? state : state === 'halted' ? `${status}, halted` : status
