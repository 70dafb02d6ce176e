/** How long to wait before an unanswered question is asked again. */
export const RETRY_MS = 250
/** How long a call waits for the news of its own result, so that its caller finds that in `fleet.workloads()`. */
export const NEWS_WAIT_MS = 1_000
/** The default rate at which copies are read in the background, and so are snapshots. */
export const VERIFY_BYTES_PER_SECOND: number = 8 << 20
