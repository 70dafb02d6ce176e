import Keeper from './keeper.ts'

// oxlint-disable-next-line import/no-default-export -- A class is built from the default export of its file.
export default class SleepingKeeper extends Keeper {
  static override sleeps = true
}
