// moto boots nothing. So the test reads the user data back, and runs the two commands of each machine's unit as local processes.
import { mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { delimiter, dirname, join } from 'node:path'
import { beforeAll, expect, test, vi } from 'vitest'
import { parse } from 'yaml'
import { root } from '../workspace.mjs'
import { openBench, WAIT, words } from './processes.ts'

const MOTO = 'http://127.0.0.1:26500'
const { home, run, start } = openBench()
const keys = { AWS_ACCESS_KEY_ID: 'made-up', AWS_SECRET_ACCESS_KEY: 'made-up', AWS_ENDPOINT_URL: MOTO, AWS_PAGER: '' }
const aws = async (text: string) =>
  JSON.parse(await run(words(`aws --region eu-west-1 --output json ${text}`), { env: { ...process.env, ...keys } }))
const tofu = (text: string): Promise<string> => run(words(`tofu ${text} -no-color`))
const binOf = async (program: string): Promise<string> => dirname((await run(['which', program])).trim())
const userData: string[] = []
let nodes: Record<string, string>

const configuration = (ami: string, subnets: readonly string[]): string => `
provider "aws" {
  region                      = "eu-west-1"
  access_key                  = "made-up"
  secret_key                  = "made-up"
  skip_credentials_validation = true
  skip_metadata_api_check     = true
  skip_requesting_account_id  = true
  endpoints {
    ${['ec2', 'iam', 'ssm', 'sts'].map((service) => `${service} = "${MOTO}"`).join('\n')}
  }
}
module "dwcp" {
  source     = "./aws"
  ami        = "${ami}"
  subnet_ids = ${JSON.stringify(subnets)}
}
output "nodes" { value = module.dwcp.nodes }
`

beforeAll(async () => {
  start(words('moto_server -H 127.0.0.1 -p 26500'))
  await vi.waitFor(() => fetch(`${MOTO}/moto-api/`), WAIT)
  symlinkSync(join(root, 'deploy', 'aws'), join(home, 'aws'))
})

test('the module makes three machines in three subnets, and a new image replaces none of them', async () => {
  const subnets = await aws('ec2 describe-subnets --query Subnets[:3].SubnetId')
  const [ami, newer] = await aws('ec2 describe-images --owners amazon --query Images[:2].ImageId')
  writeFileSync(join(home, 'main.tf'), configuration(ami, subnets))
  // The provider of conda-forge lies under the name of another registry.
  const installed = join(await binOf('tofu'), '..', 'plugins', 'registry.terraform.io', 'hashicorp', 'aws')
  const [version = ''] = readdirSync(installed)
  const mirror = join(home, 'plugins', 'registry.opentofu.org', 'hashicorp', 'aws', version)
  mkdirSync(mirror, { recursive: true })
  for (const platform of readdirSync(join(installed, version))) symlinkSync(join(installed, version, platform), join(mirror, platform))
  await tofu('init -plugin-dir plugins')
  await run(words('tofu fmt -check -diff aws/'))
  await tofu('apply -auto-approve')
  nodes = JSON.parse(await tofu('output -json')).nodes.value
  const instances = await aws('ec2 describe-instances --query Reservations[].Instances[]')
  const interfaces = await aws('ec2 describe-network-interfaces --query NetworkInterfaces[?Attachment].[PrivateIpAddress,SubnetId]')
  const subnetOf = new Map<string, string>(interfaces)
  expect(Object.values(nodes).map((address) => subnetOf.get(address.split(':')[0] ?? ''))).toEqual(subnets)
  for (const { InstanceId, Tags } of instances) {
    const encoded = await aws(`ec2 describe-instance-attribute --instance-id ${InstanceId} --attribute userData --query UserData.Value`)
    userData[Object.keys(nodes).indexOf(Tags[0].Value)] = Buffer.from(encoded, 'base64').toString()
  }
  writeFileSync(join(home, 'main.tf'), configuration(newer, subnets))
  expect(await tofu('plan -refresh=false')).toContain('No changes')
})

test('cloud-init accepts the user data of each machine, and would refuse a misspelt key', async () => {
  const unpacked = process.env['CLOUD_INIT'] ?? ''
  const schema = join(unpacked, 'usr/lib/python3/dist-packages/cloudinit/config/schemas/schema-cloud-config-v1.json')
  const script = 'import json, jsonschema, sys, yaml; jsonschema.validate(yaml.safe_load(sys.stdin), json.load(open(sys.argv[1])))'
  const python = join(await binOf('moto_server'), 'python')
  const check = (input = ''): Promise<string> => run([python, '-c', script, schema], { input })
  expect(userData).toHaveLength(3)
  for (const text of userData) {
    expect(text).toMatch(/^#cloud-config\n/)
    await check(text)
  }
  await expect(check(userData[0]?.replace('permissions', 'permission'))).rejects.toThrow('permission')
})

test('the commands in the user data form a group with TLS, and leave no token behind', async () => {
  mkdirSync(join(home, 'bin'))
  symlinkSync(join(root, 'bin', 'dwcp.mjs'), join(home, 'bin', 'dwcp'))
  for (const address of Object.values(nodes)) await run(words(`ip address add ${address.split(':')[0]}/32 dev lo`))
  const [first, second, third] = userData.map(unpack) as [Machine, Machine, Machine]
  await expect(second.prepare()).rejects.toThrow('ParameterNotFound')
  for (const machine of [first, second, third]) {
    await machine.prepare()
    await expect.poll(machine.start().printed, WAIT).toContain('listens on')
  }
  await second.dwcp('kv put colour red')
  expect(await third.dwcp('kv get colour')).toContain('red')
  expect(await first.dwcp('ps')).toContain('tls1.3')
  for (const machine of [first, second]) await machine.prepare()
  expect(await aws('ssm describe-parameters --query Parameters')).toEqual([])
})

type Machine = ReturnType<typeof unpack>

/** Writes the files of the user data into a folder, and reads the unit as systemd would. */
function unpack(text: string, index: number) {
  const cwd = join(home, `machine-${index}`)
  for (const { path, content, permissions = '0644' } of parse(text).write_files) {
    mkdirSync(dirname(join(cwd, path)), { recursive: true })
    writeFileSync(join(cwd, path), content, { mode: permissions })
  }
  const settings = (path: string): Record<string, string> =>
    Object.fromEntries([...readFileSync(join(cwd, path), 'utf8').matchAll(/^(\w+)=(.*)$/gm)].map(([, name, value]) => [name, value]))
  const { EnvironmentFile = '', ExecStartPre = '', ExecStart = '' } = settings('/etc/systemd/system/dwcp.service')
  const variables = settings(EnvironmentFile)
  const env = { ...process.env, ...keys, ...variables, HOME: cwd, PATH: [join(home, 'bin'), process.env['PATH']].join(delimiter) }
  return {
    prepare: () => run([join(cwd, ExecStartPre)], { cwd, env }),
    start: () => start(words(ExecStart.replace('$OPTIONS', variables['OPTIONS'] ?? '')), { cwd, env }),
    dwcp: (command: string) => run(words(`dwcp ${command}`), { cwd, env }),
  }
}
