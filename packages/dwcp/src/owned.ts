/** Hands a part to its node, which closes all parts in the reverse order. */
export type Own = <T extends Disposable | AsyncDisposable>(part: T) => T
