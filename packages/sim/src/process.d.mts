/** Another Node process that answers questions over the IPC channel. Disposing it kills it and waits for its end. */
export interface AnsweringProcess extends AsyncDisposable {
  /** If the command starts a program that does not replace itself by Node, this is the ID of that program. */
  readonly pid: number
  readonly isAlive: boolean
  readonly exited: Promise<void>
  /**
   * Calls a method of the process. Argument and answer are copied by structured clone, and the type of the answer is not checked.
   *
   * @throws the method's error with its `code`, or an error if the process ends first.
   */
  ask<Answer>(question: { readonly method: string; readonly argument?: unknown }): Promise<Answer>
  /** Resolves when the process answers questions. */
  ready(): Promise<void>
  /** Sends a signal, by default `SIGKILL`. */
  kill(signal?: NodeJS.Signals): void
}

/** Starts a command that calls {@link answerParent}, with `env` added to the environment. It is killed when this process ends. */
export function startProcess(
  command: readonly string[],
  options?: { readonly env?: Readonly<Record<string, string>> | undefined; readonly stdout?: 'inherit' | 'ignore' },
): AnsweringProcess

/** Resolves to `instead` if the process has ended before it answered. */
export function unlessEnded<Answer, Instead = undefined>(answer: Promise<Answer>, instead?: Instead): Promise<Answer | Instead>

/**
 * Answers the questions of the parent with these methods, and ends this process with the parent.
 *
 * @returns a function that leaves the parent, after which this process ends when nothing holds it.
 */
export function answerParent(methods: Readonly<Record<string, (argument: never) => unknown>>): () => void
