/** Keeps what no upgrade can carry. */
// oxlint-disable-next-line import/no-default-export -- A program is the default export of its file.
export default class Hooks {
  static sleeps = true
  hooks: (() => void)[] = []

  add(): void {
    this.hooks.push(() => {})
  }

  clear(): void {
    this.hooks = []
  }
}
