// A durable machine whose Redis syncs each write goes through kills, cuts and moves, while a client at each node raises one counter.
// Every other fault finds a standby, which a move then adopts.
// DWCP_DURABLE_FAULTS is the number of faults. DWCP_DURABLE_PLANT=1 lets Redis answer without syncing, which the oracle must find.
// With DWCP_DURABLE_BRIDGE=1 the guest is on the bridge of the LAN lab, which needs root. One client there speaks TCP and one UDP, and the
// switch must never hear two copies. DWCP_DURABLE_PLANT=gate lets the frames bypass the gate.
import { execFileSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { open, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { seededRandom } from '@dwcp/base'
import { eventuallyWithin } from '@dwcp/compliance'
import type { CopiesReport, WorkloadStatus } from '@dwcp/core/internal'
import { machineDirectory } from '@dwcp/core/internal/machines'
import type { DoorStatus } from '@dwcp/interface'
import { addLanServers, canOpenLan, openLan } from '@dwcp/sim/lan'
import { expect, test } from 'vitest'
import { connectRedis } from '../../src/demo/guest/redis-connection.ts'
import { openGuestLab } from '../../src/guest.ts'
import { CounterJudge, type Question } from './counter-judge.ts'
import { LanWatch } from './lan-watch.ts'
import { rotPages } from './rot-pages.ts'
import { HOSTS, type HostName, ThreeHosts } from './three-hosts.ts'
import { canRunGuest } from './two-nodes.ts'

const FAULTS = Number(process.env['DWCP_DURABLE_FAULTS'] ?? 2)
const SEED = Number(process.env['DWCP_SEED'] ?? 1)
/** `DWCP_DURABLE_KINDS=rotted,preparation` takes turns among the faults whose names have these words. */
const ONLY = process.env['DWCP_DURABLE_KINDS']?.split(',') ?? []
const IS_BRIDGED = process.env['DWCP_DURABLE_BRIDGE'] === '1'
const GUEST = '10.0.2.15'
const MKE2FS = '/sbin/mke2fs'
const BOOT_OF_REDIS = "return string.match(redis.call('INFO', 'server'), 'run_id:(%x+)')"
/** The same with the next number, behind the argument. */
const BOOT_AND_NUMBER = `${BOOT_OF_REDIS.replace('return', "return ARGV[1] .. ' ' ..")} .. ' ' .. redis.call('INCR', 'count')`
/** How long a client rests between its questions. The emulated guest's answers take most of the processor time of a run. */
const REST_MS = IS_BRIDGED ? 50 : 20
/** A client gives its connection up after this silence. */
const SILENCE_MS = 10_000
/** How many times each end of a move renames or deletes a file from the pause until the former owner is a replica, at most. */
const PAUSE_STEPS = 14
/** The order of a prepared move takes about this long until its guest runs on the target. */
const ADOPTION_MS = 400
/** A trap whose step never comes has sprung by then. */
const TRAP_MS = 5_000
/** A file of the guest repeats this line, whose length divides that of a page. */
const LINE = 'in-a-page-cache\n'
const CACHED = `yes ${LINE.trim()} | head -c 262144`
/** It lies in the middle of a file that the guest never changes, so the digests of an earlier comparison tell which copy has rotted. */
const ROTS = 'this-rots'
const eventually = eventuallyWithin(240_000, 100)

/** What a process does at the step: see pause-trap.mjs. */
type Trap = 'node' | 'host' | 'wait'

interface Status {
  readonly workloads: readonly WorkloadStatus[]
  readonly doors?: readonly DoorStatus[]
}

test.skipIf(!canRunGuest || !existsSync(MKE2FS))(
  `no acknowledged write is missing and no two copies answer, in ${FAULTS} kills, cuts and moves`,
  { timeout: (FAULTS + 2) * 300_000 },
  async () => {
    await using lab = await openGuestLab()
    // The guest can only make a file system without a journal, which would need a check after each crash.
    const from = join(lab.directory, 'ext4.raw')
    execFileSync(MKE2FS, ['-q', '-t', 'ext4', '-b', '4096', from, '64M'])
    // Over a `base`, a move to a replica would not refer to the disk.
    const disks = [{ size: '64MiB', from }]
    const card = IS_BRIDGED ? { bridge: 'br0', kernelArgs: ['rdinit=/lan-init'] } : { ports: ['0:6379', '0:80'] }
    const { folder } = await lab.define({ disks, ...card })
    expect(canOpenLan || !IS_BRIDGED, 'the LAN lab has root and its programs').toBe(true)
    await using lan = IS_BRIDGED ? await openLan(lab.directory) : undefined
    if (lan) addLanServers(folder)
    const forwarded: Record<number, number> | undefined = lan && { 80: await lan.forward(GUEST, 80), 6379: await lan.forward(GUEST, 6379) }
    await using hosts = new ThreeHosts(lab.directory, folder, undefined, lan)
    const watch = lan && new LanWatch(lan, hosts)
    await hosts.open()
    const judge = new CounterJudge()
    const found = (): readonly string[] => [...(watch?.faults ?? []), ...judge.faults]
    let datagrams = 0
    const random = seededRandom(SEED)
    const pick = <T>(all: readonly T[]): T => all[Math.floor(random() * all.length)] as T
    const othersOf = (owner: HostName): readonly HostName[] => HOSTS.filter((name) => name !== owner)
    const portOn = async (name: HostName, wanted: number): Promise<number> => {
      const port =
        forwarded?.[wanted] ??
        (await hosts.call<Status>(name, 'status')).doors?.[0]?.ports.find(({ guestPort }) => guestPort === wanted)?.port
      if (!port) throw new Error(`${name} does not publish the port ${wanted}`)
      return port
    }
    /** Waits until one host runs the machine and its keeper has a whole copy. */
    const settled = (): Promise<HostName> => eventually(() => hosts.owner())
    const answers = async (more: number): Promise<void> => {
      const counts = (): readonly number[] => (lan ? [judge.answers - datagrams, datagrams] : [judge.answers])
      const before = counts()
      const hasAnswered = (): boolean => counts().every((count, at) => count >= (before[at] ?? 0) + more / before.length)
      await eventually(() =>
        expect(found().length > 0 || hasAnswered(), `the guest answers: ${before.join()} and then ${counts().join()}`).toBe(true),
      )
    }
    const takenOver = async (): Promise<void> => {
      const before = judge.boots.length
      await eventually(() => expect(found().length > 0 || judge.boots.length > before, 'another boot answers').toBe(true))
    }
    /** The host that has got a standby for the present fault. */
    let standby: HostName | undefined
    let adoptions = 0
    const replicaOf = async (owner: HostName, isReplica = true): Promise<HostName> => {
      const keepers = (await hosts.call<Status>(owner, 'status')).workloads[0]?.durable?.keepers ?? []
      return othersOf(owner).find((name) => keepers.includes(name) === isReplica) ?? pick(othersOf(owner))
    }
    const prepare = (owner: HostName, to: HostName): Promise<unknown> =>
      hosts.call(owner, 'fleet-migrate', { workload: 'guest', to, prepare: true })
    const move = async (owner: HostName, to = standby ?? pick(othersOf(owner))): Promise<void> => {
      if ('prepared' in (await hosts.call<object>(owner, 'fleet-migrate', { workload: 'guest', to, exceedDowntime: true }))) adoptions++
    }
    const verified = (): Promise<void> =>
      eventually(async () => expect((await hosts.call<CopiesReport>(await settled(), 'copies.verify', {})).findings ?? []).toEqual([]))
    const killFor = async (name: HostName, guest: boolean, meanwhile: () => Promise<unknown>): Promise<void> => {
      await hosts.kill(name, { node: true, guest })
      await meanwhile()
      await hosts.start(name)
    }
    const cutFor = async (name: HostName, meanwhile: () => Promise<unknown>): Promise<void> => {
      hosts.cut(name)
      await meanwhile()
      hosts.cut(undefined)
    }
    /** The former owner wakes when its successor has answered. */
    const freezeFor = async (name: HostName, what: { readonly node?: boolean; readonly guest?: boolean }): Promise<void> => {
      using _frozen = hosts.freeze(name, what)
      await takenOver()
    }
    const moment = (): Promise<void> => delay(random() * 4000)
    /** Moves the machine, mostly to its replica, and causes a fault on one end at a step of the pause. */
    const inPause = async (owner: HostName, trap: Trap, after: (victim: HostName, to: HostName) => Promise<unknown>): Promise<void> => {
      const to = standby ?? (await replicaOf(owner, random() < 0.75))
      const isToReplica = to === (await replicaOf(owner))
      const victim = pick([owner, to])
      const step = Math.floor(random() * PAUSE_STEPS)
      const sprung = hosts.call<string>(victim, 'trap', { step, trap }).catch(() => 'its death')
      const moving = move(owner, to).catch(() => undefined)
      // A move that fails before its pause springs no trap.
      const when = await Promise.race([sprung, moving.then(() => delay(TRAP_MS, 'no pause'))])
      if (FAULTS > Object.keys(faults).length)
        process.stderr.write(`   ${victim}, on the way to ${to}${isToReplica ? ', its replica' : ''}, at step ${step}: ${when}\n`)
      if (when === 'no pause') await killFor(victim, false, moment)
      else await after(victim, to)
      await moving
    }
    let freshFiles = 0
    /** Changes one of the two copies in a file that no comparison has read, and moves the machine to its replica. */
    const rotFresh = async (owner: HostName, copy: 'owner' | 'replica'): Promise<void> => {
      const to = await replicaOf(owner)
      const word = `fresh-${String(++freshFiles).padStart(4, '0')}`
      const inGuest = (script: string) => eventually(async () => lab.through(await portOn(await settled(), 80)).shell(script))
      // The word is put together in the guest, so that only the file has it.
      await inGuest(`(head -c 131072 /dev/urandom; printf %s ${word} -rots; head -c 131072 /dev/urandom) > /data/fresh; sync`)
      const directory = machineDirectory(join(lab.directory, copy === 'owner' ? owner : to, 'machines'), 'guest')
      const path = join(copy === 'owner' ? directory : `${directory}.kept`, 'disk-0.qcow2')
      await eventually(async () => {
        const at = (await readFile(path)).indexOf(`${word}-rots`)
        expect(at, 'the place that rots').toBeGreaterThan(0)
        await using file = await open(path, 'r+')
        await file.write('STALE', at)
      })
      // The replica may find its rot first, and so may a check in the background.
      await move(owner, to).catch(() => undefined)
      await verified()
      const lines = await inGuest(`echo 3 > /proc/sys/vm/drop_caches; grep -c ${word}-rots /data/fresh; true`)
      expect(lines, 'the fresh file, read from the disk').toMatch(/^1/)
    }
    // A short run has the first ones.
    const faults: Readonly<Record<string, (owner: HostName) => Promise<unknown>>> = {
      move: (owner) => move(owner),
      'cut off the owner until a keeper answers': (owner) => cutFor(owner, () => takenOver().then(() => answers(20))),
      ...(lan && {
        'freeze the host of the owner until a keeper answers': (owner: HostName) => freezeFor(owner, { node: true, guest: true }),
        'kill the node of the owner until a keeper answers': (owner: HostName) => killFor(owner, false, takenOver),
        'freeze the node of the owner until a keeper answers': (owner: HostName) => freezeFor(owner, { node: true }),
        'freeze the guest until a keeper answers': (owner: HostName) => freezeFor(owner, { guest: true }),
      }),
      'kill the host of the owner': (owner) => killFor(owner, true, takenOver),
      'kill the node of the owner for a moment': (owner) => killFor(owner, false, moment),
      'kill the guest': (owner) => Promise.all([takenOver(), hosts.kill(owner, { guest: true })]),
      'cut off any host for a moment': () => cutFor(pick(HOSTS), moment),
      'kill another host': (owner) => killFor(pick(othersOf(owner)), true, moment),
      async 'kill one end of a move'(owner) {
        const to = standby ?? pick(othersOf(owner))
        const moving = move(owner, to).catch(() => undefined)
        await (standby ? delay(random() * ADOPTION_MS) : moment())
        await killFor(pick([owner, to]), true, moment)
        await moving
      },
      async 'kill one end of a preparation'(owner) {
        const to = pick(othersOf(owner))
        const preparing = prepare(owner, to).catch(() => undefined)
        await moment()
        await killFor(pick([owner, to]), random() < 0.5, moment)
        await preparing
      },
      async 'move to a replica that has rotted'(owner) {
        const to = await replicaOf(owner)
        // The move may then refer to the disk for these pages.
        await lab.through(await portOn(owner, 80)).shell('cat /data/ballast > /dev/null')
        await verified()
        const path = join(`${machineDirectory(join(lab.directory, to, 'machines'), 'guest')}.kept`, 'disk-0.qcow2')
        const at = (await readFile(path)).indexOf(ROTS)
        expect(at, 'the place that rots').toBeGreaterThan(0)
        await using file = await open(path, 'r+')
        await file.write('THAT', at)
        // A check in the background may be quicker.
        await move(owner, to).catch(() => undefined)
        await verified()
        const now = await settled()
        await eventually(async () => expect(await lab.through(await portOn(now, 80)).shell(`grep -c ${ROTS} /data/ballast`)).toMatch(/^1/))
      },
      'in the pause, kill a node': (owner) => inPause(owner, 'node', (victim) => killFor(victim, false, moment)),
      'in the pause, kill a host': (owner) => inPause(owner, 'host', (victim) => killFor(victim, true, moment)),
      'in the pause, kill both hosts': (owner) =>
        inPause(owner, 'wait', (_, to) => Promise.all([owner, to].map((name) => killFor(name, true, moment)))),
      'in the pause, kill a guest': (owner) => inPause(owner, 'wait', (victim) => hosts.kill(victim, { guest: true })),
      'in the pause, cut a host off': (owner) => inPause(owner, 'wait', (victim) => cutFor(victim, () => delay(random() * 6000))),
      async 'move to a replica on which a cached file has rotted'(owner) {
        const inGuest = (script: string) => eventually(async () => lab.through(await portOn(owner, 80)).shell(script))
        await inGuest('cat /data/cached >/dev/null')
        const { keepers = [] } = (await hosts.call<Status>(owner, 'status')).workloads[0]?.durable ?? {}
        const to = othersOf(owner).find((name) => keepers.includes(name)) as HostName
        const kept = `${machineDirectory(join(lab.directory, to, 'machines'), 'guest')}.kept`
        const rot = await rotPages(join(kept, 'disk-0.qcow2'), LINE)
        // A comparison that finds the rot first refuses the move, and the next one finds the copies equal again.
        await move(owner, to).catch(() => undefined)
        await rot[Symbol.asyncDispose]()
        expect(await inGuest(`${CACHED} | cmp - /data/cached; echo $?`), 'the cached file').toMatch(/^0\s*$/)
        await hosts.call(await settled(), 'copies.verify', { workload: 'guest' })
      },
      'move to a replica that has rotted in fresh data': (owner) => rotFresh(owner, 'replica'),
      'move from an owner that has rotted in fresh data': (owner) => rotFresh(owner, 'owner'),
      async 'kill all hosts'() {
        await Promise.all(HOSTS.map((name) => hosts.kill(name, { node: true, guest: true })))
        await Promise.all(HOSTS.map((name) => moment().then(() => hosts.start(name))))
      },
      async 'kill the other hosts in turn, and the owner while they catch up'(owner) {
        for (const name of othersOf(owner)) await killFor(name, true, () => Promise.resolve())
        await delay(random() * 1000)
        await killFor(owner, true, moment)
      },
    }

    await eventually(() => hosts.call('a', 'run-machine', { machine: 'guest', durable: true }))
    const guest = lab.through(await eventually(() => portOn('a', 80)))
    await guest.bootId()
    await guest.shell(`${CACHED} >/data/cached`)
    await guest.syncWrites()
    await guest.shell(`(head -c 2097152 /dev/urandom; echo ${ROTS}; head -c 2097152 /dev/urandom) > /data/ballast; sync`)
    let isOver = false
    const clients = HOSTS.slice(0, lan ? 1 : undefined).map(async (name) => {
      const raise = async (): Promise<void> => {
        using redis = await connectRedis(await portOn(name, 6379))
        const silence = setTimeout(() => redis[Symbol.dispose](), SILENCE_MS)
        using _timer = { [Symbol.dispose]: () => clearTimeout(silence) }
        if (process.env['DWCP_DURABLE_PLANT'] === '1') await redis.call('CONFIG', 'SET', 'appendfsync', 'no')
        const boot = await redis.call('EVAL', BOOT_OF_REDIS, '0')
        for (; !isOver; await delay(REST_MS)) {
          silence.refresh()
          const question = judge.ask()
          judge.answer(question, boot, Number(await redis.call('INCR', 'count')))
        }
      }
      // A connection ends with its node, and with the guest's boot.
      while (!isOver) await raise().catch(() => delay(200))
    })
    await using udp = await lan?.udp('udp4')
    if (udp) {
      // It goes on asking whether it gets answers or not. So a former owner that wakes has some to give.
      const questions = new Map<number, Question>()
      udp.on('message', (message) => {
        const [, number, boot = '', value] = /\n(\d+) (\w+) (\d+)\r/.exec(String(message)) ?? []
        const question = questions.get(Number(number))
        // A network may repeat a datagram.
        if (question === undefined || !questions.delete(Number(number))) return
        judge.answer(question, boot, Number(value))
        datagrams++
      })
      const ask = async (): Promise<void> => {
        for (let number = 0; !isOver; await delay(REST_MS)) {
          questions.set(++number, judge.ask())
          udp.send(`EVAL "${BOOT_AND_NUMBER}" 0 ${number}\r\n`, 6379, GUEST, () => undefined)
        }
      }
      clients.push(ask())
    }

    const done = new Map<string, number>()
    try {
      const names = Object.keys(faults)
      // Kills, cuts and moves are equally likely, however many sorts each has. Half of all faults come in the pause of a move.
      const kinds = ['kill', 'cut', 'move', 'in', 'in', 'in', ...(lan ? ['freeze'] : [])].map((verb) =>
        names.filter((name) => name.startsWith(verb)),
      )
      const chosen = ONLY.flatMap((words) => names.filter((name) => name.includes(words)))
      await answers(20)
      for (let index = 0; index < FAULTS && found().length === 0; index++) {
        const name = chosen[index % chosen.length] ?? names[index] ?? pick(pick(kinds))
        const owner = await settled()
        standby = index % 2 === 0 ? await replicaOf(owner, random() < 0.75) : undefined
        await eventually(() => standby && prepare(owner, standby))
        if (standby) await delay(random() * 2000)
        if (FAULTS > names.length || chosen.length > 0)
          process.stderr.write(
            `${index + 1}: ${name}, with ${owner} as the owner${standby ? ` and a standby on ${standby}` : ''}, after ${judge.answers} answers and ${Math.round(performance.now() / 1000)} s\n`,
          )
        await faults[name]?.(owner)
        await settled()
        await answers(20)
        if (watch && found().length === 0) await eventually(async () => expect(watch.places.at(-1), 'its place').toBe(await settled()))
        done.set(name, (done.get(name) ?? 0) + 1)
      }
    } finally {
      isOver = true
      for (const name of HOSTS) await hosts.kill(name, { node: true, guest: true })
      await Promise.all(clients)
      const counts = [...done].map(([name, count]) => `${count} × ${name}`).join(', ')
      process.stderr.write(
        `DWCP_SEED=${SEED}: ${judge.answers} answers of ${judge.boots.length} boots, ${adoptions} adopted standbys${watch ? `, ${datagrams} by UDP, ${watch.places.length} places on the LAN` : ''}; ${counts}\n`,
      )
    }
    expect(found().slice(0, 5)).toEqual([])
    if (watch) expect(watch.macs.size, 'its MAC addresses').toBe(1)
  },
)
