/** A figure that each run of a case measures. */
export interface Metric {
  /** The key of this figure in {@link Measurement}. */
  readonly name: string
  readonly unit: string
  readonly better: 'lower' | 'higher'
  /** Whether the same input always gives the same figure (bytes, fsyncs, system calls), on any machine, however busy. */
  readonly exact: boolean
  /** Which quantile of the runs is the value. @defaultValue 0.5 */
  readonly quantile?: number
  /** Limits on the ratio ours / peer, by the name of our contender, then of the peer. Only exact figures may have limits. */
  readonly limits?: Readonly<Record<string, Readonly<Record<string, number>>>>
}

/** The figures of one run, by metric name. A run with a wrong result throws instead. */
export type Measurement = Readonly<Record<string, number>>

/** Describes the data of a case, so that others can make the same. */
export interface DataNote {
  readonly kind: string
  readonly bytes: number
  /** The Shannon entropy of single bytes, measured on the data or a sample of it. It is absent for data that is made during the run. */
  readonly entropyBitsPerByte?: number
  readonly seed?: number
  /** The share of pages that differ from what the receiver already had. */
  readonly changedRatio?: number
}

export interface Contender {
  readonly name: string
  /** False for a peer that we are compared with. */
  readonly ours: boolean
  /** Set if a run takes minutes. The contender then runs once, without a warm-up, and may take half an hour. */
  readonly slow?: true
  /** How long a run may take, if that depends on a size that the user chooses. */
  readonly timeoutMs?: number
  /** Does the work once and checks the result. */
  run(): Promise<Measurement>
}

/** A case that is ready to run: its data is made, and its processes are running. */
export interface OpenCase extends AsyncDisposable {
  readonly data: DataNote
  readonly contenders: readonly Contender[]
}

export interface Case {
  readonly name: string
  readonly metrics: readonly Metric[]
  /** @defaultValue 3; 1 in the short form */
  readonly runs?: number
  /** Runs of each contender before those that count. @defaultValue 1; 0 in the short form */
  readonly warmups?: number
  open(context: SuiteContext): Promise<OpenCase>
}

export interface SuiteContext {
  /** Small data and one run. This shows that everything works and is correct; the times mean nothing. */
  readonly short: boolean
  /** How long a case that runs for a time should last, if the user has said so. */
  readonly durationMs?: number | undefined
  /** Whether a case of this name will run. The data of other cases need not be made. */
  wanted(caseName: string): boolean
  /** Adds a note for the reader about what is missing in this run, or what its figures include. */
  note(text: string): void
}

export interface Suite {
  readonly name: string
  /** One sentence that says what the suite measures. */
  readonly purpose: string
  /** Programs whose versions are recorded with the result. */
  readonly tools: readonly string[]
  cases(context: SuiteContext): Promise<readonly Case[]>
}
