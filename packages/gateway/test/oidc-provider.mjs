// An OpenID Connect provider on loopback, with the key of its first argument. It tells its parent its URL.
import { OAuth2Server } from 'oauth2-mock-server'

const server = new OAuth2Server()
await server.issuer.keys.add(JSON.parse(process.argv[2]))
await server.start(0, '127.0.0.1')
server.issuer.url = `http://127.0.0.1:${server.address().port}`
process.once('disconnect', () => process.exit()).send(server.issuer.url)
