import type { Session } from '@dwcp/amst'

/** Refuses all objects. Nodes of former versions send some to measure their links, and these would wait for a reader. */
export async function refuseObjects(session: Session): Promise<void> {
  for await (const object of session.incoming) object.reject(new Error('a session for requests takes no objects'))
}
