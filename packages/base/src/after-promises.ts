/** Calls `task` in this turn of the event loop, once the promises that can settle in it have done so. */
export function afterPromises(task: () => void): void {
  void Promise.resolve().then(() => process.nextTick(task))
}
