/** Keeps text by key, for the typed client and over HTTP. */
// oxlint-disable-next-line import/no-default-export -- A program is the default export of its file.
export default class Store {
  readonly entries: Map<string, string> = new Map()

  put(key: string, value: string): void {
    this.entries.set(key, value)
  }

  get(key: string): string | undefined {
    return this.entries.get(key)
  }

  async fetch(request: Request): Promise<Response> {
    const key = new URL(request.url).pathname
    if (request.method === 'GET') return new Response(this.get(key))
    this.put(key, await request.text())
    return new Response()
  }
}
