/** A time zone. */
export interface Zone {
  readonly name: string
  /** How many seconds its clocks are ahead of UTC at a time. */
  offsetAt(ms: number): number
  /** Its short and its long name in American English at a time, if they are known. */
  namesAt(ms: number): readonly string[] | undefined
}

declare module '../host.js' {
  interface Shared {
    /** Finds a zone by its name, in any letter case. */
    zoneNamed?: (name: string) => Zone | undefined
  }
}
