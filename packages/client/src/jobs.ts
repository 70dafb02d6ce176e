import type { ArgsOf, Call, Cancellable, EventOf, ResultOf } from './call.js'
import type { Job } from './described.js'
import { order } from './handles.js'
import type { JOBS } from './operations.js'

/** The operations that are jobs. */
export type JobOperation = (typeof JOBS)[number]
type OrderedBy<Name extends JobOperation> = {
  readonly operation: Name
  readonly result?: ResultOf<Name>
  readonly progress?: EventOf<Name>
}
type Incident = { readonly operation?: undefined; readonly result?: undefined; readonly progress?: undefined }

/** A job or an incident. Its `operation` narrows its `result` and its `progress`. */
export type FleetJob = Omit<Job, keyof Incident> & ({ [Name in JobOperation]: OrderedBy<Name> }[JobOperation] | Incident)

/** A job, on whichever node it runs. Each method throws `ERR_CORE_UNKNOWN_JOB` if no node knows it. */
export interface JobHandle {
  info(options?: Cancellable): Promise<FleetJob>
  /** Gives it when it has ended, also if it has failed: `state` says how. The `signal` ends only the wait. */
  wait(options?: Cancellable & { readonly onProgress?: ((progress: EventOf<JobOperation>) => unknown) | undefined }): Promise<FleetJob>
  /** Tells it to give up, and gives it when it has ended, or after 10 s. Its `state` says whether that was too late. */
  cancel(options?: Cancellable): Promise<FleetJob>
}

/** The jobs of a fleet, whoever has ordered them, and its failovers and losses. A tenant has those of its own workloads. */
export interface FleetJobs {
  /** The newest comes first. */
  list(options?: ArgsOf<'jobs.list'> & Cancellable): Promise<readonly FleetJob[]>
  /** Gives a handle for an id, or for the key with which this user has ordered a job. It asks nobody. */
  get(job: string | { readonly key: string; readonly workload?: string | undefined }): JobHandle
}

export function jobsOver(call: Call): FleetJobs {
  // The table of operations cannot say that the result of a job goes with its operation.
  const ask = (...asked: readonly unknown[]): Promise<ReturnType<typeof JSON.parse>> => Reflect.apply(order, undefined, [call, ...asked])
  return {
    list: async (options) => (await ask('jobs.list', {}, options)).jobs,
    get(job) {
      const chosen = typeof job === 'string' ? { id: job } : job
      return {
        info: (options) => ask('jobs.get', chosen, options),
        wait: (options) => ask('jobs.wait', chosen, options),
        cancel: (options) => ask('jobs.cancel', chosen, options),
      }
    },
  }
}
