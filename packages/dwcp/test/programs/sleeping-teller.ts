import Teller from './teller.ts'

// oxlint-disable-next-line import/no-default-export -- A program is the default export of its file.
export default class SleepingTeller extends Teller {
  static sleeps = true
}
