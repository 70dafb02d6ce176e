// The package's `exports` hide its types.
declare module 'event-target-shim' {
  export const Event: typeof globalThis.Event
  export const EventTarget: typeof globalThis.EventTarget
  export function setErrorHandler(handler: (error: unknown) => void): void
}
