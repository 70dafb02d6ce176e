// Tests the providers with the real SDKs: AWS against moto, Azure and GCP against stand-ins. It installs the SDKs (170 MB) and moto
// (470 MB, from conda-forge), which nothing else needs. Arguments go to vitest.
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { condaTool, confined } from './confined.mjs'
import { root, show } from './workspace.mjs'

const folder = join(root, 'packages', 'cloud', 'sdks')
const tool = (path) => join(root, 'node_modules', path)

installSdks()
const moto = condaTool('moto_server', ['moto', 'flask', 'flask-cors', 'jsonschema', 'pyyaml'])
const variables = { DWCP_MOTO: moto, ...schemaOfCloudInit() }
const vitest = [process.execPath, tool('vitest/vitest.mjs'), 'run', '--root', folder, ...process.argv.slice(2)]
const codes = [show(process.execPath, [tool('typescript-7/bin/tsc'), '-p', folder]), confined(vitest, variables)]
process.exitCode = Math.max(...codes)

function installSdks() {
  const stamp = join(folder, 'node_modules', '.installed')
  const wanted = readFileSync(join(folder, 'package-lock.json'), 'utf8')
  if (existsSync(stamp) && readFileSync(stamp, 'utf8') === wanted) return
  if (show('npm', ['ci', '--ignore-scripts', '--no-audit', '--no-fund'], { cwd: folder }) !== 0) process.exit(1)
  writeFileSync(stamp, wanted)
}

/** Debian's package is only unpacked. Installed, it would configure this machine at its next start. */
function schemaOfCloudInit() {
  const cwd = tool('.cache/tools/cloud-init')
  const schema = join(cwd, 'usr/lib/python3/dist-packages/cloudinit/config/schemas/schema-cloud-config-v1.json')
  mkdirSync(cwd, { recursive: true })
  if (!existsSync(schema)) show('sh', ['-c', 'apt-get download cloud-init && dpkg-deb --extract cloud-init_*.deb .'], { cwd })
  return existsSync(schema) ? { DWCP_CLOUD_INIT: schema } : {}
}
