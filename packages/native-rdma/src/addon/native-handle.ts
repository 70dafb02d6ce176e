declare const held: unique symbol

/** An opaque handle of a native object. The object is freed when the handle is collected or its environment ends. */
export interface NativeHandle<Kind extends string> {
  readonly [held]: Kind
}
