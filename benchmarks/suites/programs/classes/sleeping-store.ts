import Store from './store.js'

/** The same store with a heap of its own. */
// oxlint-disable-next-line import/no-default-export -- A program is the default export of its file.
export default class SleepingStore extends Store {
  static sleeps = true
}
