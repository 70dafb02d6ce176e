// Tests deploy/ against real Kubernetes servers, buildah, OpenTofu and moto, in a network that has only loopback. It needs root, and
// installs about 3 GB from conda-forge. Arguments go to vitest: `kube` or `aws` runs one half, and installs only what that needs.
import { delimiter, join } from 'node:path'
import { condaTool, confined, unpacked } from './confined.mjs'
import { capture, root, toolEnv } from './workspace.mjs'

const given = process.argv.slice(2)
const halves = ['kube', 'aws'].filter((half) => given.includes(half))
const rest = given.filter((word) => !halves.includes(word))
if (halves.length === 0) halves.push('kube', 'aws')
const folders = []
const env = { DWCP_DEPLOY: '1', NO_COLOR: '1' }

if (process.getuid?.() !== 0) throw new Error('test:kube starts processes as the user of the image, so it needs root')
if (halves.includes('kube')) {
  const kubernetes = ['kubernetes-server=1.34', 'kubernetes-client=1.34', 'etcd', 'kubernetes-helm=4', 'buildah']
  folders.push(condaTool('kube-apiserver', kubernetes))
  env.CONTAINERS_HELPER_BINARY_DIR = join(unpacked('netavark'), 'usr', 'lib', 'podman')
  capture(process.execPath, [join(root, 'scripts', 'build-image.mjs'), '--context-only'])
}
if (halves.includes('aws')) {
  folders.push(condaTool('moto_server', ['moto', 'flask', 'flask-cors']))
  folders.push(condaTool('tofu', ['opentofu', 'terraform-provider-aws=6']), condaTool('aws', ['awscli']))
  env.CLOUD_INIT = unpacked('cloud-init')
}
const files = halves.map((half) => `scripts/deploy/${half}`)
const vitest = [process.execPath, join(root, 'scripts', 'test.mjs'), '--project=deploy', '--maxWorkers=1', ...files, ...rest]
process.exit(confined(vitest, { ...env, PATH: [...folders, toolEnv.PATH].join(delimiter) }))
