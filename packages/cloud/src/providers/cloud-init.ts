import * as v from 'valibot'

/** What a machine does when it boots: the arguments of `dwcp trust join`, and then those of `dwcp node`. */
export interface Boot {
  readonly join: readonly string[]
  readonly node: readonly string[]
}

const HEAD = '#cloud-config\n'
/** cloud-init runs a command once, and the member that admits the machine may be restarting. The token is valid for ten minutes. */
const RETRY = ['sh', '-c', 'for _ in $(seq 120); do "$@" && exit; sleep 5; done; exit 1', 'sh']
const JOIN = [...RETRY, 'runuser', '-u', 'dwcp', '--', '/usr/local/bin/dwcp', 'trust', 'join', '--identity', '/var/lib/dwcp/identity']
const OPTIONS = 'OPTIONS='
const Config = v.object({
  write_files: v.tuple([v.object({ content: v.string() })]),
  runcmd: v.tuple([v.array(v.string())]),
})

/** Writes cloud-init data for an image with the user and the unit of docs/guides/set-up.md. JSON is YAML, and no shell interprets the words. */
export function writeUserData({ join, node }: Boot): string {
  const config = {
    write_files: [{ path: '/etc/dwcp', content: `${OPTIONS}${node.join(' ')}\n` }],
    runcmd: [
      [...JOIN, ...join],
      ['systemctl', 'enable', '--now', 'dwcp'],
    ],
  }
  return `${HEAD}${JSON.stringify(config)}\n`
}

export function readUserData(text: string): Boot {
  const { runcmd, write_files } = v.parse(Config, JSON.parse(text.slice(HEAD.length)))
  return { join: runcmd[0].slice(JOIN.length), node: write_files[0].content.slice(OPTIONS.length).trim().split(' ') }
}
