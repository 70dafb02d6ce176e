// The guests that serve a client. Their sizes are those of a small server some minutes after its boot.
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { buildGuest } from '@dwcp/cli/internal/guest'
import { withScratch } from '../../../corpora/corpora-folder.js'
import { isInstalled } from '../../../harness/machine.js'
import { runProgram } from '../../../harness/program.js'
import { BENCHMARKS } from '../../../harness/results.js'
import { debianDisk } from '../debian-files.js'
import { ACCOUNT_SERVER, ACCOUNTS_PORT } from './account.js'
import type { Client } from './client.js'
import { DEBOOTSTRAP, debianImage, type GuestImage } from './debian-image.js'
import { PGBENCH_SCALE, type ServiceName } from './services.js'

export interface ServerRecipe {
  readonly name: string
  readonly description: string
  readonly service: ServiceName
  readonly memoryMiB: number
  readonly kernelArgs: string
  image(): Promise<GuestImage>
  /** A script for an earlier boot, of which only the disk remains. */
  readonly install?: string
  /** Gives the guest its past, and starts its service. */
  readonly prepare: (client: Client) => Promise<unknown>
  /** How many writes the client has made before the guest is saved, with their share of reads. */
  readonly warmWrites: number
  /** A script that prints the same after a move as before it. It reads the page cache first, and then some of the disk. */
  readonly fingerprint: string
}

/** Timers would start daily jobs in some runs and not in others. The warm-up is the client's work of about 8 minutes. */
const DEBIAN = {
  memoryMiB: 2048,
  kernelArgs: 'root=/dev/vda rw net.ifnames=0 systemd.mask=timers.target',
  warmWrites: 1_500,
} as const
const DROP_CACHES = 'echo 1 >/proc/sys/vm/drop_caches'
const SEARCHED = '/etc /usr/share /usr/lib/modules'
const PSQL = 'psql -h 127.0.0.1 -U postgres -XAtq -v ON_ERROR_STOP=1'

export const APPLICATION_HOST: ServerRecipe = {
  ...DEBIAN,
  name: 'application host',
  description: "Debian 12 with 2 GiB, which has cloned a repository, has searched its system's files, and runs Node with 400,000 objects",
  service: 'accounts',
  kernelArgs: `${DEBIAN.kernelArgs} systemd.mask=postgresql@15-main.service`,
  image: debianImage,
  async prepare(client) {
    await withScratch(async (folder) => {
      const inputFile = join(folder, 'bundle')
      await runProgram('git', ['bundle', 'create', '-q', inputFile, 'HEAD'], { folder: BENCHMARKS })
      await client.shell('cd /srv; head -c $CONTENT_LENGTH >bundle; git clone -q bundle repository; rm bundle', { inputFile })
    })
    await client.shell(`grep -rlF password ${SEARCHED} >/dev/null`)
    await client.shell(`cd /srv; echo ${Buffer.from(ACCOUNT_SERVER).toString('base64')} | base64 -d >server.js
      systemd-run -q -d -u accounts node server.js
      until ss -Hltn sport = ${ACCOUNTS_PORT} | grep -q .; do systemctl is-active accounts; sleep 5; done`)
  },
  fingerprint: `cksum /usr/bin/git /srv/repository/.git/objects/pack/*.pack; ${DROP_CACHES}; cksum /usr/bin/perl`,
}

export const DATABASE: ServerRecipe = {
  ...DEBIAN,
  name: 'PostgreSQL',
  description: "Debian 12 with 2 GiB, whose PostgreSQL has scanned and updated pgbench's tables of 540 MB",
  service: 'postgresql',
  image: debianImage,
  install: `cd /etc/postgresql/15/main; echo 'host all all all trust' >pg_hba.conf; echo "listen_addresses = '*'" >conf.d/listen.conf
    echo 'local all all peer' >>pg_hba.conf; systemctl restart postgresql@15-main
    pgbench -h 127.0.0.1 -U postgres -q -i -I dtGvp -s ${PGBENCH_SCALE} postgres; systemctl stop postgresql@15-main`,
  prepare: (client) =>
    client.shell(`until pg_isready -q; do sleep 2; done; ${PSQL} -c 'SELECT sum(abalance) FROM pgbench_accounts' -c CHECKPOINT`),
  fingerprint: `sample() { ${PSQL} -c "SELECT count(*), sum(aid), sum(bid) FROM pgbench_accounts WHERE aid BETWEEN $1 AND $1 + 19999"; }
    sample 1000000; sample 3000000; ${DROP_CACHES}; sample 2000000; cksum /usr/bin/perl`,
}

export async function debianObstacle(): Promise<string | undefined> {
  return existsSync(DEBOOTSTRAP) && (await isInstalled('psql')) ? undefined : 'they need the packages debootstrap and postgresql-client'
}

/** The test guest stands in for both in the short form, since it is ready in seconds. */
export const SMALL_SERVER: ServerRecipe = {
  name: 'Redis',
  description: "a guest of 128 MiB with Redis, which has read the files of this host's Debian packages on its disk",
  service: 'redis',
  memoryMiB: 128,
  kernelArgs: 'mitigations=off cryptomgr.notests',
  async image() {
    const folder = await buildGuest()
    const { path, bytes } = await debianDisk(16 * 2 ** 20)
    return { kernel: join(folder, 'vmlinuz'), initrd: join(folder, 'initrd'), disk: path, diskBytes: bytes }
  },
  prepare: (client) => client.shell('find /data -type f -print0 | xargs -0 cat >/dev/null'),
  warmWrites: 10,
  fingerprint: 'find /data -type f -print0 | sort -z | xargs -0 cat | md5sum',
}
