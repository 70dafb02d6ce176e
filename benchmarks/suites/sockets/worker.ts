/** Does in workerd what room.ts does. Its sockets hibernate, and each message is one write to SQLite, which its answer waits for. */
export const WORKER = `import { DurableObject } from 'cloudflare:workers'
export class Store extends DurableObject {
  count = 0
  fetch() {
    const [client, server] = Object.values(new WebSocketPair())
    this.ctx.acceptWebSocket(server)
    return new Response(null, { status: 101, webSocket: client })
  }
  webSocketMessage(socket, data) {
    const [kv, text] = [this.ctx.storage.kv, data.slice(1)]
    if (data[0] === 'r') return socket.send(kv.get(String(text % 10000)) ?? '')
    kv.put(String(this.count % 10000), text)
    const number = String(this.count++)
    if (data[0] === 's') return socket.send(number)
    const event = '!' + text
    for (const one of this.ctx.getWebSockets()) one.send(event)
  }
  webSocketClose(socket) { socket.close(1000) }
}
export default { fetch: (request, env) => env.STORE.getByName(new URL(request.url).pathname).fetch(request) }`
