/** Progress is reported at most this often, since nobody can read it faster. A change of phase is always reported. */
const PROGRESS_EVERY_MS = 40

export function throttle<Progress extends object>(
  emit: (event: object) => void,
  phaseOf: (progress: Progress) => unknown,
): (progress: Progress) => void {
  let phase: unknown
  let lastMs = 0
  return (progress) => {
    const nowMs = performance.now()
    if (phaseOf(progress) === phase && nowMs - lastMs < PROGRESS_EVERY_MS) return
    phase = phaseOf(progress)
    lastMs = nowMs
    emit(progress)
  }
}
