// `npm run docs`: makes the reference of all functions and types with TypeDoc, in build/reference.
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Application, Converter } from 'typedoc'
import { publicApi } from './public-api.mjs'
import { readJson, root } from './workspace.mjs'

const FACADE = '@dwcp/core'
const out = join(root, 'build', 'reference')
const work = join(root, 'build', 'reference-entries')
const { homepage, version } = readJson(join(root, 'package.json'))
/** What users come for. Each link is `entry.name`, with the entry below `@dwcp/`. */
const TASKS = {
  'Manage a fleet': 'core/manage.manage client.connect core/manage.FleetClient core/manage.Machine core/manage.FleetEvent',
  'Start a node': 'core.startNode core.NodeOptions core.DwcpNode',
  'Run a program or a machine': 'core.DwcpNode.run core.RunOptions core.MachineSpec core/machines.openDiskImage core/program.buildProgram',
  'Move workloads, and empty a host': 'core.DwcpNode.migrate core.MigrateOptions core.MigrationProgress core.DwcpNode.drain',
  'Watch the fleet': 'core.NodeFleet core.WorkloadStatus core.LinkStatus core.DwcpNode.setLinkMode',
  'Call a workload': 'core.connectClient core.DwcpClient',
  'Give nodes identities': 'core/security.foundCluster core.joinCluster core/security.openIdentity core/security.openTrustStore',
  'Share state': 'core.State core.DwcpNode.kv',
  'Declare workloads, and serve HTTP': 'control.startControl gateway.serveApi gateway.serveProgram',
  'Handle errors': 'core/manage.isFleetError core.isDwcpError core.DwcpError core.DwcpErrorCode',
}
/** Of what the facade repeats from `@dwcp/interface`, applications meet these. The rest is for those who write a driver or a transport. */
const COMMON = words(`Address Clock ClusterId CredentialSource Digest DwcpError DwcpErrorOptions EndCause isDwcpError LinkForecast Logger
  MemberState NetworkMode NodeId PeerTrust Principal PublishedPortStatus Quantiles Snapshot TlsCredentials TrafficClass TrustDomain
  UpgradeReport WorkloadId WorkloadImage`)
/** The facade exports these for the packages that extend it. */
const OF_EXTENSIONS = words(`allowedHosts ArrivalOptions BackupAccess backupInWords callAsTenant CheckpointReport CopyOptions
  createPrecopyPolicy DeclaredEnv DeclaredMachine DeclaredWorkload Departure deriveStatus EffectUse Feature HandOverAccess hasUpgradedMethod
  ImageAccess LastBackup LogShipping MachineBackups MembershipTransport MigrationTarget ModuleTraits moduleTraits NodeExtensions
  PrecopyDecision PrecopyPolicyOptions programOfShard rolloutBucket RoundMeasurements SECRETS_PREFIX shardedModule SliceInput StatusFacts
  statusInWords unshardedModule usesV3`)
const linkTo = (path) => path.replace(/^([^.]+)\.(.*)$/, '{@link "@dwcp/$1".$2 $2}')
const FRONT_PAGE = `These pages list the functions and types of DWCP. [The manual](${homepage}#readme) explains how to use them.

| task | begin with |
| --- | --- |
${Object.entries(TASKS)
  .map(([task, paths]) => `| ${task} | ${words(paths).map(linkTo).join(', ')} |`)
  .join('\n')}

What only drivers and extensions need of ${FACADE} is listed last, as its internals.`

rmSync(work, { recursive: true, force: true })
mkdirSync(work, { recursive: true })
// TypeDoc describes a name in the first entry that has it, and refers to that from the others.
const all = publicApi()
  .filter(({ isInternal }) => !isInternal)
  .toSorted((one, other) => Number(other.specifier.startsWith(FACADE)) - Number(one.specifier.startsWith(FACADE)))
const facade = all.find(({ specifier }) => specifier === FACADE)
const shared = all.find(({ specifier }) => specifier === '@dwcp/interface').names.map(({ name }) => name)
const isForExtensions = ({ name }) => OF_EXTENSIONS.includes(name) || (shared.includes(name) && !COMMON.includes(name))
const entries = [
  ...all.map((entry) => (entry === facade ? { ...entry, names: entry.names.filter((one) => !isForExtensions(one)) } : entry)),
  { ...facade, specifier: `internals of ${FACADE}`, names: facade.names.filter(isForExtensions) },
]
const entryPoints = entries.map(({ file, names }, at) => {
  return write(`${at}.mts`, `export { ${names.map(({ name }) => name).join(', ')} } from '${file.replace(/\.d\.ts$/, '.js')}'\n`)
})
const compilerOptions = { module: 'NodeNext', lib: ['ES2023', 'ESNext.Disposable'], strict: true, skipLibCheck: true, types: ['node'] }
const application = await Application.bootstrap({
  name: `DWCP ${version}`,
  entryPoints,
  tsconfig: write('tsconfig.json', JSON.stringify({ compilerOptions, files: entryPoints })),
  readme: write('README.md', FRONT_PAGE),
  disableSources: true,
  excludeExternals: true,
  navigation: { includeFolders: false },
  sortEntryPoints: false,
  validation: { notExported: false },
})
application.converter.on(Converter.EVENT_RESOLVE_BEGIN, ({ project }) => {
  for (const module of project.children) module.name = entries[Number(module.name)].specifier
})
const project = await application.convert()
if (project !== undefined) await application.generateDocs(project, out)
rmSync(work, { recursive: true })
const broken = project?.readme?.filter(({ tag, target }) => tag === '@link' && target === undefined) ?? []
for (const { text } of broken) console.error(`the front page links to ${text}, which is not in the reference`)
if (project === undefined || broken.length > 0 || application.logger.hasErrors()) process.exitCode = 1

function words(text) {
  return text.split(/\s+/)
}

function write(name, text) {
  writeFileSync(join(work, name), text)
  return join(work, name)
}
