import { randomBytes } from 'node:crypto'
import type { Role } from '@dwcp/core'
import { Option } from 'commander'
import type { Command } from '../../command.js'
import { answerWith } from '../../connection/call.js'
import { requireDoneBefore } from '../../connection/done-before.js'
import { type DryRunFlags, printDryRun } from '../../connection/dry-run.js'
import { printNotice } from '../../terminal/output.js'
import { formatTable } from '../../terminal/table.js'
import { parseDuration } from '../../terminal/units.js'
import { addMemberFlags, type MemberFlags, withQuestions } from '../group/members.js'

interface Token {
  readonly name: string
  readonly role: Role
  readonly tenant?: string
  readonly createdAt: string
  readonly createdBy?: string
  readonly expiresAt?: string
}

interface CreateFlags extends MemberFlags, Pick<Token, 'role' | 'tenant'> {
  readonly name?: string
  readonly ttl?: number
}

const ROLES: readonly Role[] = ['viewer', 'caller', 'deployer', 'admin']

export function addTokenCommand(program: Command): void {
  const token = program
    .command('token')
    .summary('make, list and revoke the tokens of the HTTP API')
    .description('Manages the tokens with which callers use the HTTP API. A token is valid at each member of the group.')
  addMemberFlags(token.command('create'))
    .description('Makes a token and prints it. It cannot be shown again.')
    .addOption(new Option('--role <role>', 'what it may do; each role includes those before it').choices(ROLES).makeOptionMandatory())
    .option('--tenant <name>', 'confine it to the workloads and keys of this tenant')
    .option('--name <name>', 'its name in the audit log (default: the role and random digits)')
    .parsed('--ttl <duration>', 'how long it is valid (default: until it is revoked)', parseDuration)
    .action(({ role, name, tenant, ttl: ttlMs, ...flags }: CreateFlags) =>
      withQuestions(flags, async (question, output) => {
        const args = { name: name ?? `${role}-${randomBytes(4).toString('hex')}`, role, tenant, ttlMs }
        const made = answerWith<Token & { readonly token: string }>(await question('token.create', args), 'token')
        output.value(made.token)
        output.record(made)
        if (output.live) printNotice(`The token ${made.name} is shown only now. Commands with --api read it from DWCP_TOKEN.`)
      }),
    )
  addMemberFlags(token.command('list'))
    .description('Lists the tokens, without their secrets.')
    .action((flags: MemberFlags) =>
      withQuestions(flags, async (question, output) => {
        const { tokens } = answerWith<{ readonly tokens: readonly Token[] }>(await question('token.list', {}), 'tokens')
        const rows = tokens.map(({ name, role, createdAt, createdBy = 'local', expiresAt = 'never', tenant = '' }) => {
          return [name, role, createdAt, createdBy, expiresAt, tenant]
        })
        output.tell(formatTable(['NAME', 'ROLE', 'CREATED', 'BY', 'EXPIRES', 'TENANT'], rows), { tokens })
      }),
    )
  addMemberFlags(token.command('revoke'))
    .description('Makes a token invalid. Its open streams end within ten seconds.')
    .argument('<name>')
    .dryRun()
    .action((name: string, { dryRun, ...flags }: MemberFlags & DryRunFlags) =>
      withQuestions(flags, async (question, output) => {
        if (dryRun) return printDryRun(await question('token.revoke', { name, dryRun }), output)
        await question('token.revoke', { name }).catch((error: unknown) =>
          requireDoneBefore(error, { unknownCode: 'ERR_GATEWAY_NOT_FOUND', what: 'token.revoke', subject: name }, question),
        )
        output.tell(`${name} is revoked`, { name })
      }),
    )
}
