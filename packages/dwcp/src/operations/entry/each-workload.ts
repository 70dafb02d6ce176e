// What the operations share that do the same to each workload of a name.
import { settleEach, valuesOf } from '@dwcp/base'
import { DwcpError, isDwcpError, type WorkloadId } from '@dwcp/interface'

/**
 * Does `work` for each workload of a name, and gives the results in their order. One that fails does not hold up the others, so giving the
 * order again completes it.
 *
 * @param failure - Follows "2 of the 3 workloads of NAME" in the error, which has the code of the first failure.
 */
export async function forEachWorkload<Result>(
  { name, workloads }: { readonly name: string; readonly workloads: readonly WorkloadId[] },
  failure: string,
  work: (workload: WorkloadId) => Promise<Result>,
): Promise<readonly Result[]> {
  const results = await settleEach(workloads, work)
  const errors = results.flatMap((result): unknown[] => (result.status === 'rejected' ? [result.reason] : []))
  const [cause] = errors
  if (errors.length === 0) return valuesOf(results)
  if (!isDwcpError(cause) || errors.length === workloads.length) throw cause
  const message = `${errors.length} of the ${workloads.length} workloads of ${name} ${failure}: ${cause.message}`
  throw new DwcpError(cause.code, message, { cause, details: cause.details, retryable: cause.retryable })
}
