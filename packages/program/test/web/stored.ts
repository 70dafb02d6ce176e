/** A class that keeps objects of Web APIs in its fields. `tie` needs `searchParams`, which released programs lack. */
export const STORING: string = `export default class {
  fill() {
    const headers = new Headers([['set-cookie', 'a=1'], ['set-cookie', 'b=2'], ['X-A', 'b']])
    this.kept = { url: new URL('https://a/b?c=1#d'), query: new URLSearchParams('a=1&a=%C3%A4+b'), headers, again: headers }
  }
  tie() { this.kept.query = this.kept.url.searchParams }
  read() {
    const { url, query, headers, again } = this.kept
    query.append('e', '2')
    return [url.href, url.searchParams.get('c'), query.getAll('a'), headers.getSetCookie(), headers.get('x-a'), headers === again]
  }
}`
