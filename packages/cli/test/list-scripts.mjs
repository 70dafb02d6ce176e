// Preloaded into a process: at its end, prints the addresses of all scripts that it has loaded, as one line of JSON on standard error.
import { writeSync } from 'node:fs'
import { Session } from 'node:inspector'

process.on('exit', () => {
  const session = new Session()
  const urls = []
  session.connect()
  session.on('Debugger.scriptParsed', ({ params: { url } }) => void (url.startsWith('node:') || urls.push(url)))
  session.post('Debugger.enable')
  session.disconnect()
  writeSync(2, `${JSON.stringify(urls)}\n`)
})
