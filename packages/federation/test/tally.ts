import { program } from '@dwcp/program'

// oxlint-disable-next-line import/no-default-export
export default class Tally {
  static sleeps = true
  count = 0
  results: unknown[] = []

  add(): number {
    return ++this.count
  }

  /** Calls other objects, and does not wait for them. */
  relay(workload: string, objects: string[]): void {
    for (const object of objects)
      void program<Tally>(workload, object)
        .add()
        .catch(String)
        .then((result) => this.results.push(result))
  }

  relayed(): unknown[] {
    return this.results
  }
}
