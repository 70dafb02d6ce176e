import { STAGE_METRICS } from '../suites/machines/pipe-stages.js'
import type { SuiteResult } from './run-suite.js'

/** A figure that people ask for first, beside the strongest program or baseline that does the same. */
interface Headline {
  readonly what: string
  readonly suite: string
  readonly case: string
  readonly metric: string
  /** Only these contenders do the same. By default all do. */
  readonly like?: RegExp
}

const COPY = { suite: 'migration', case: 'there and back' } as const
const BUSY = { suite: 'migration', case: 'loopback' } as const
const MACHINE = { suite: 'machines', case: '512 MiB there and back, 100 Mbit/s and 40 ms' } as const
const MACHINE_LAN = { suite: 'machines', case: '512 MiB there and back, 1 Gbit/s and 0.5 ms' } as const
const MACHINE_TIME = { suite: 'machines', metric: 'first move: time' } as const
const MACHINE_DISK = { ...MACHINE_TIME, case: "disk with Debian's files, 100 Mbit/s and 40 ms" } as const
const MACHINE_LOOPBACK = { ...MACHINE_TIME, case: '512 MiB, loopback, default' } as const
const MACHINE_BACK = { suite: 'machines', metric: "way back, against QEMU's first move: time" } as const
const MACHINE_FILES = { suite: 'machines', case: '1.5 GiB by TCP over loopback' } as const
const MACHINE_BUSY = { suite: 'machines', case: 'a guest that outruns 1 Gbit/s' } as const
const MACHINE_TLS = { suite: 'machines', case: '1.5 GiB by TLS over loopback' } as const
const HOST_DEATH = { suite: 'keepers', case: "the host's death, with the keeper 40 ms away" } as const
const PORT = { suite: 'ports', case: 'a client beside the source, 100 Mbit/s and 40 ms' } as const
const MACHINE_BACKUP = { suite: 'backup', case: 'a machine with 4 GiB on its disk, 1 % changed' } as const
const LARGE_DISK = { suite: 'machines', case: 'disk with 10 GiB' } as const
const OBJECTS = { suite: 'programs', case: '100,000 small objects' } as const
const LOOPBACK = { suite: 'transport', metric: 'goodput' } as const
const LARGE_WRITES = { suite: 'rdma', metric: 'throughput' } as const
const RELEASE = { suite: 'delta', metric: 'bytes' } as const
const LOSSY = { suite: 'wan', case: '500 Mbit/s, 100 ms, 1 % lost' } as const
const WRITES = { suite: 'consensus', case: 'put, 64 clients' } as const
const READS = { suite: 'consensus', case: 'linearizable get, 64 clients' } as const
const RESTART = { suite: 'consensus', case: 'restart with a million keys' } as const
const DIFFERING = { suite: 'state', case: 'reconcile 100,000 items that differ in 100' } as const
const DEATH = { suite: 'membership', case: 'a dead member is noticed, dwcp, membership' } as const
const UPDATES = { suite: 'state', case: 'updates of 10,000 nodes, 10 per batch' } as const
const LARGE_STATE = { suite: 'state', case: '100,000 nodes with 10 fields' } as const
const CATALOGUE = { suite: 'federation', case: '100 KB to five clusters' } as const
const HAND_OVER = { suite: 'handover', case: '64 MiB, 20 ms apart' } as const
const RECOVERY = { suite: 'anywhere', metric: 'until a relayed call is answered' } as const
const CROWD = { suite: 'crowd', case: '50 hidden nodes join two relays' } as const
const BAD_RELEASE = { suite: 'releases', case: 'judged by its calls' } as const
const LARGE_PLAN = { suite: 'control', case: 'a plan for 10,000 workloads on 500 nodes against one for 1,000 on 50, specs of 20' } as const
const SLEEPING_CART = { suite: 'sleepers', case: 'HTTP to a sleeping cart' } as const
const MILLION = { suite: 'sleepers', case: 'a million carts with one keeper' } as const
const GPUS = { suite: 'placement', case: 'openb default, itp' } as const

/** The headlines of each table, by the name of its place in README.md or docs/performance.md. */
const HEADLINES: Readonly<Record<string, readonly Headline[]>> = {
  readme: [
    { what: 'A program of 256 MiB moves: its clients wait for', ...BUSY, metric: 'downtime p50' },
    { what: 'Durable puts to a class over HTTP, by 32 clients', suite: 'programs', case: 'HTTP, 32 clients', metric: 'answers' },
    { what: 'A class makes and sorts 50,000 objects, with JSON', suite: 'programs', case: 'sorting and JSON', metric: 'time' },
    { what: 'A virtual machine of 512 MiB moves over 100 Mbit/s and 40 ms', ...MACHINE, metric: 'first move: time' },
    { what: '… and comes back in', ...MACHINE, metric: 'way back: time' },
    { what: 'The same machine moves over 1 Gbit/s and 0.5 ms', ...MACHINE_LAN, metric: 'first move: time' },
    { what: '1.5 GiB move over loopback, with no guest system and shared memory off', ...MACHINE_FILES, metric: 'time' },
  ],
  migration: [
    { what: '512 MiB move to a node that has never seen them', ...COPY, metric: 'there' },
    { what: '… and back', ...COPY, metric: 'back' },
    { what: 'The first move between nodes that have just started', ...COPY, case: 'between new nodes', metric: 'there' },
    { what: '… and the first way back', ...COPY, case: 'between new nodes', metric: 'back' },
    { what: '1 GiB moves through shared memory', suite: 'migration', case: '1 GiB on one host', metric: 'total' },
    { what: '256 MiB move: a client waits for', ...BUSY, metric: 'downtime p50' },
    {
      what: '100 small programs leave at once: longest pause of one',
      suite: 'migration',
      case: '100 small workloads at once',
      metric: 'longest pause',
    },
    {
      what: '400 clients connect at once: the last one is answered',
      suite: 'migration',
      case: 'clients that connect at once',
      metric: 'last one answered',
    },
  ],
  requests: ['64 requests open on one client', '64 clients', 'one request at a time'].map((name) => ({
    what: `Puts of 100 bytes, ${name}`,
    suite: 'requests',
    case: name,
    metric: 'answers',
  })),
  tenants: ['floods', 'loops'].flatMap((what) => {
    const row = { suite: 'tenants', case: `beside a tenant that ${what}`, metric: 'p99' }
    return [
      { ...row, what: `A tenant's p99 beside one that ${what}`, like: /^(beside it|alone)$/ },
      { ...row, what: '… against a neighbour without limits', like: /^beside/ },
    ]
  }),
  programs: [
    { what: 'Puts over HTTP, 32 clients', suite: 'programs', case: 'HTTP, 32 clients', metric: 'answers' },
    { what: 'Puts over HTTP, one client', suite: 'programs', case: 'HTTP, one client', metric: 'answers' },
    { what: 'Puts by the typed client, 64 calls open', suite: 'programs', case: 'typed client, 64 calls open', metric: 'answers' },
    {
      what: 'The first piece of a streamed answer',
      suite: 'programs',
      case: 'the first piece of a streamed answer',
      metric: 'first piece',
    },
    { what: 'Pause of a move with 10,000 keys', suite: 'programs', case: 'move', metric: 'pause' },
    { what: 'Memory of a workload without libraries', suite: 'programs', case: 'a workload without libraries', metric: 'memory' },
    { what: "Each of 100,000 small objects takes of the workload's memory", ...OBJECTS, metric: "workload's memory for each" },
    { what: "… and of the node's", ...OBJECTS, metric: "node's memory for each" },
    { what: 'An upgrade of these objects', ...OBJECTS, metric: 'upgrade' },
    { what: 'Making and sorting 50,000 objects, with JSON', suite: 'programs', case: 'sorting and JSON', metric: 'time' },
    { what: '3 million steps of integer arithmetic', suite: 'programs', case: 'arithmetic', metric: 'time' },
  ],
  sockets: [
    { what: 'Messages from 100 sockets to one room', case: '100 sockets send', metric: 'messages' },
    { what: 'An event has reached 1,000 sockets after', case: 'an event to 1,000 sockets', metric: 'last arrival' },
    { what: 'Memory for each of 10,000 idle sockets', case: '10,000 idle sockets', metric: 'memory for each' },
  ].flatMap((one) => [
    { ...one, suite: 'sockets', case: `${one.case}, plain` },
    { ...one, suite: 'sockets', case: `${one.case}, typed`, what: '… with the typed client' },
  ]),
  sleepers: [
    { what: 'A call over HTTP to a sleeping cart', ...SLEEPING_CART, metric: 'time of a call' },
    { what: 'Disk for each of 4,000 carts', ...SLEEPING_CART, metric: 'disk for a cart' },
    { what: 'Calls to an object that is awake', suite: 'sleepers', case: 'calls to an object that is awake', metric: 'answers' },
    { what: 'A million carts, 1,000 in use: memory of the largest node', ...MILLION, metric: 'memory of the largest node' },
    { what: '… disk for each', ...MILLION, metric: 'disk for a cart' },
    { what: '… first answer after a restart of all nodes', ...MILLION, metric: 'first answer after a restart' },
    { what: '… first answer after a failover', ...MILLION, metric: 'first answer after a take-over' },
    { what: '… pause of an upgrade', ...MILLION, metric: 'pause of an upgrade' },
    {
      what: 'An export of 100,000 carts that sleep',
      suite: 'sleepers',
      case: 'an export of carts that sleep',
      metric: 'time for all carts',
    },
    { what: '… in a shared heap', suite: 'sleepers', case: 'an export of carts in a shared heap', metric: 'time for all carts' },
  ],
  idle: [{ what: 'Memory for each of 1,000 idle workloads', suite: 'idle', case: '1,000 idle workloads', metric: 'memory for each' }],
  dev: [
    { what: 'From a save until the new code answers', suite: 'dev', case: 'a save under dwcp dev', metric: 'until the new code answers' },
  ],
  machines: [
    { what: '512 MiB over 100 Mbit/s and 40 ms', ...MACHINE, metric: 'first move: time' },
    { what: '… put on the link', ...MACHINE, metric: 'first move: bytes' },
    { what: "… the client's longest wait", ...MACHINE, metric: 'first move: longest wait' },
    { what: 'The way back, 10 s later', ...MACHINE, metric: 'way back: time' },
    { what: '… put on the link', ...MACHINE, metric: 'way back: bytes' },
    { what: "… the client's longest wait", ...MACHINE, metric: 'way back: longest wait' },
    {
      what: '2 GiB that hold 1.5 GiB of program files, on that link',
      ...MACHINE_TIME,
      case: '2 GiB with program files, 100 Mbit/s and 40 ms',
    },
    { what: "512 MiB and a disk with 1 GiB of a Debian system's files, on that link", ...MACHINE_DISK },
    { what: '512 MiB over 1 Gbit/s and 0.5 ms', ...MACHINE_LAN, metric: 'first move: time' },
    { what: "… the client's longest wait", ...MACHINE_LAN, metric: 'first move: longest wait' },
    { what: "The way back, 10 s later, beside QEMU's first move", ...MACHINE_LAN, ...MACHINE_BACK },
    { what: "… of the first move's time", ...MACHINE_LAN, metric: 'way back, of the first move: time' },
    { what: '… and of its bytes', ...MACHINE_LAN, metric: 'way back, of the first move: bytes' },
    { what: '512 MiB over loopback', ...MACHINE_LOOPBACK },
    { what: '… without shared memory', ...MACHINE_TIME, case: '512 MiB, loopback, TCP only' },
    { what: "… the way back, beside QEMU's first move", ...MACHINE_BACK, case: '512 MiB, loopback, TCP only' },
    { what: '1.5 GiB of program files, by TCP over loopback', ...MACHINE_FILES, metric: 'time' },
    { what: '… processor time of both nodes, beside that of both QEMUs', ...MACHINE_FILES, metric: 'processor time' },
    { what: "… the main loops' share of that", ...MACHINE_FILES, metric: "main loops' share" },
    { what: '… time with TLS', ...MACHINE_TLS, metric: 'time' },
    { what: 'A disk with 4 GiB over loopback', suite: 'machines', case: 'disk with 4 GiB', metric: 'time' },
    { what: 'A guest that rewrites its memory twice as fast as 1 Gbit/s carries it', ...MACHINE_BUSY, metric: 'time' },
    { what: '… the work that it loses', ...MACHINE_BUSY, metric: 'lost work' },
    { what: 'The pause of 128 MiB with a thin disk of 8 TiB', suite: 'machines', case: 'thin disk of 8 TiB', metric: 'first move: pause' },
    { what: 'The most memory that a node holds for the 512 MiB on the slow link', ...MACHINE, metric: 'memory of a node' },
    { what: 'The same for 128 MiB and a disk with 10 GiB of data, over loopback', ...LARGE_DISK, metric: 'memory of a node' },
  ],
  stages: STAGE_METRICS.map(({ name }) => ({ what: name, ...(/packing/.test(name) ? MACHINE_LAN : MACHINE_TLS), metric: name })),
  ports: [
    { what: "The client's longest wait in a move", ...PORT, metric: 'longest wait in the move' },
    { what: 'One connection to the guest', ...PORT, metric: 'one connection to the guest' },
    { what: '… and from it', ...PORT, metric: 'one connection from the guest' },
  ],
  images: [
    {
      what: 'From the command until Redis answers',
      suite: 'images',
      case: 'the second start of an image',
      metric: 'from the order until Redis answers',
    },
  ],
  keepers: [
    { what: 'A synced write', suite: 'keepers', case: 'a synced write, with the keeper 40 ms away', metric: 'median write' },
    { what: "From the host's death until the guest begins to boot on a replica", ...HOST_DEATH, metric: 'until the guest begins to boot' },
    { what: '… and until its Redis answers there', ...HOST_DEATH, metric: 'until Redis answers' },
  ],
  transport: [
    { what: 'One object over loopback, four streams (the default)', ...LOOPBACK, case: 'loopback, plaintext, amst ×4', like: /×4/ },
    { what: 'The same on one stream', ...LOOPBACK, case: 'loopback, plaintext, amst ×1', like: /×1/ },
    { what: 'The same on one stream over TLS 1.3', ...LOOPBACK, case: 'loopback, TLS 1.3, amst ×1', like: /×1/ },
  ],
  rdma: [
    { what: '1 MiB writes by libfabric over TCP', ...LARGE_WRITES, case: '1 MiB writes, 16 under way, tcp;ofi_rxm' },
    { what: 'The same in shared memory', ...LARGE_WRITES, case: '1 MiB writes, 16 under way, shm' },
    {
      what: "8 bytes in shared memory, answered by the peer's JavaScript",
      suite: 'rdma',
      case: '8-byte write and answer, shm, notifications',
      metric: 'round trip',
    },
    {
      what: 'Scattered writes of 4 KiB over TCP, for each second of processor time',
      suite: 'rdma',
      case: '4 KiB writes scattered over 256 MiB, tcp;ofi_rxm',
      metric: 'per CPU second',
    },
  ],
  wan: [
    { what: '500 Mbit/s, 100 ms, nothing lost', ...LOSSY, case: '500 Mbit/s, 100 ms, no loss', metric: 'goodput' },
    { what: 'The same with 1 % lost', ...LOSSY, metric: 'goodput' },
    { what: 'The same with 1 % lost, where the kernel has no BBR', ...LOSSY, case: `only cubic: ${LOSSY.case}`, metric: 'goodput' },
  ],
  consensus: [
    { what: 'Writes, 1 client', suite: 'consensus', case: 'put, 1 client', metric: 'commits' },
    { what: 'Writes, 64 clients', ...WRITES, metric: 'commits' },
    { what: 'Writes, 64 clients: latency p99', ...WRITES, metric: 'latency p99' },
    { what: 'Writes, 256 clients', ...WRITES, case: 'put, 256 clients', metric: 'commits' },
    { what: 'Linearizable reads, 64 clients', ...READS, metric: 'reads' },
    { what: 'A new leader after the former one died', suite: 'consensus', case: 'failover, election timeout 100 ms', metric: 'median' },
    { what: 'A member with a million keys restarts', ...RESTART, metric: 'restart' },
    { what: '… and the slowest write meanwhile takes', ...RESTART, metric: 'slowest write meanwhile' },
    { what: 'The same restart after a bulk load', ...RESTART, case: 'restart after a bulk load of a million keys', metric: 'restart' },
  ],
  pbft: [
    { what: 'Writes, each one signed', suite: 'pbft', case: 'each command signed', metric: 'commits' },
    { what: 'Writes, one signature for up to 64', suite: 'pbft', case: 'one signature for 64 commands', metric: 'commits' },
    { what: 'One write at a time: latency p50', suite: 'pbft', case: 'one command at a time', metric: 'latency p50' },
    { what: '… after 30 s of such writes', suite: 'pbft', case: 'one command at a time after 30 s', metric: 'latency p50' },
    { what: 'Over 100 ms with 1 % lost: latency p99', suite: 'pbft', case: 'put over 100 ms, 1 % lost', metric: 'latency p99' },
    { what: 'The primary is killed: next answer after', suite: 'pbft', case: 'the primary is killed', metric: 'next answer' },
    { what: 'The primary freezes: next answer after', suite: 'pbft', case: 'the primary freezes', metric: 'next answer' },
    { what: 'Switch from Raft to PBFT: a client waits for', suite: 'pbft', case: 'switch under load', metric: 'gap to PBFT' },
    { what: '… and back', suite: 'pbft', case: 'switch under load', metric: 'gap to Raft' },
  ],
  delta: [
    ...['vite', 'typescript', 'git', 'postgresql'].map((name) => ({
      what: `The next release of ${name}`,
      ...RELEASE,
      case: `${name}, dwcp delta balanced`,
    })),
    { what: 'The memory of a guest with Redis, 30 s later', ...RELEASE, case: 'redis guest, 0 to 30 s, dwcp delta balanced' },
  ],
  backup: [
    {
      what: '128 MiB with 1 % changed: the second backup adds',
      suite: 'backup',
      case: 'second backup of 128 MiB, 1 % changed',
      metric: 'added',
    },
    {
      what: 'A backup of 128 MiB: a client waits at most',
      suite: 'backup',
      case: 'a client during a backup of 128 MiB',
      metric: 'longest wait',
    },
    { what: 'A restore of 1 GiB: first answer after', suite: 'backup', case: 'restore of 1 GiB', metric: 'time' },
    { what: 'A machine with 4 GiB on its disk and 1 % changed: the second backup adds', ...MACHINE_BACKUP, metric: 'added' },
    { what: '… and takes', ...MACHINE_BACKUP, metric: 'time' },
  ],
  durable: [
    { what: 'Nodes were killed, and no answer was lost, repeated or given by two', suite: 'durable', case: 'kills', metric: 'kills' },
    { what: 'An answer to one client, from one disk', suite: 'durable', case: 'one client', metric: 'latency' },
    { what: 'The same with a replica', suite: 'durable', case: 'one client with a replica', metric: 'latency' },
    { what: 'Answers to 64 clients', suite: 'durable', case: '64 clients', metric: 'answers' },
    { what: 'The same with a replica', suite: 'durable', case: '64 clients with a replica', metric: 'answers' },
    { what: 'Links that `hash-chain` computes', suite: 'durable', case: 'compute', metric: 'links' },
    { what: 'A node with 256 MiB restarts: first answer after', suite: 'durable', case: 'restart', metric: 'first answer' },
    { what: 'The owner is killed: a client waits for', suite: 'durable', case: 'take-over after kill -9', metric: 'longest silence' },
    { what: 'The owner is cut off: a client waits for', suite: 'durable', case: 'take-over after a cut link', metric: 'longest silence' },
    { what: 'Pause of a live migration, 64 MiB', suite: 'durable', case: 'live migration', metric: 'pause' },
    { what: 'The same to a replica', suite: 'durable', case: 'live migration to a keeper', metric: 'pause' },
    { what: 'An answer while copies of 1 GiB are checked, p99', suite: 'durable', case: 'checks of copies', metric: 'p99' },
  ],
  anywhere: [
    {
      what: 'Two hidden nodes join without a relay: `fleet --check` names them after',
      suite: 'anywhere',
      case: 'two hidden nodes without a relay',
      metric: 'until fleet --check names them',
    },
    { what: 'A laptop moves to another network: it answers again after', ...RECOVERY, case: 'the laptop moves to another network' },
    { what: '… its router gets a new address', ...RECOVERY, case: "the laptop's router gets a new address" },
    { what: '… its relay is killed and started again', ...RECOVERY, case: 'the relay is killed and started again' },
    { what: 'A relayed move over 100 Mbit/s and 40 ms', suite: 'anywhere', case: 'a relayed move, 100 Mbit/s and 40 ms', metric: 'rate' },
    {
      what: '50 hidden nodes with two relays all know each other and one write after',
      ...CROWD,
      metric: 'until all know each other and one write',
    },
    { what: "… and a relay's memory grows for each by", ...CROWD, metric: "a relay's memory for each hidden node" },
  ],
  membership: [
    { what: 'One of 32 members dies: the first other one knows after', ...DEATH, metric: 'the first knows' },
    { what: 'Traffic of a member at rest', ...DEATH, metric: 'traffic of a member' },
    {
      what: 'The same for a whole node, which also compares its state',
      ...DEATH,
      case: 'a dead member is noticed, dwcp, whole nodes',
      metric: 'traffic of a member',
    },
  ],
  state: [
    { what: 'Finding the 100 of 100,000 items that differ', ...DIFFERING, metric: 'bytes without the missing items' },
    { what: 'The same with the 50 missing items of 32 bytes', ...DIFFERING, metric: 'bytes' },
    { what: 'Finding that none differ', suite: 'state', case: 'reconcile 100,000 equal items', metric: 'bytes' },
    {
      what: 'A write reaches 100,000 nodes (a model; 20 % lost, a third silent)',
      suite: 'state',
      case: 'modelled spread to 100,000 nodes',
      metric: 'last node has it',
    },
    {
      what: 'Traffic of each of 1,000 nodes that write once a minute',
      suite: 'state',
      case: 'traffic of 1,000 nodes',
      metric: 'sent by each node',
    },
    { what: 'A small update in a batch of ten', ...UPDATES, metric: 'bytes per update' },
    { what: 'Such updates applied, among 10,000 nodes', ...UPDATES, metric: 'updates applied' },
    { what: '100,000 nodes with 10 fields: memory', ...LARGE_STATE, metric: 'memory' },
    { what: '… and the time to load them', ...LARGE_STATE, metric: 'load' },
  ],
  federation: [
    { what: 'An entry of 100 KB reaches five peers', ...CATALOGUE, metric: 'time' },
    { what: '… in 95 % of the runs within', ...CATALOGUE, metric: 'slow runs p95' },
    { what: 'All catalogues agree after a partition', suite: 'federation', case: 'after a partition', metric: 'agreement' },
  ],
  handover: [
    { what: 'A durable program of 64 MiB is handed over: it pauses for', ...HAND_OVER, metric: 'pause' },
    { what: '… a caller that follows it waits for', ...HAND_OVER, metric: 'longest wait of a caller' },
    { what: '… and all of it takes', ...HAND_OVER, metric: 'whole time' },
  ],
  cloud: [
    {
      what: 'From the request until a local host has joined and its workload answers',
      suite: 'cloud',
      case: 'from the order until a local machine runs the workload',
      metric: 'first answer',
    },
  ],
  releases: [
    { what: 'A release whose calls all throw reaches, of 20', ...BAD_RELEASE, metric: 'workloads reached' },
    { what: '… which is healthy again after', ...BAD_RELEASE, metric: 'well again' },
    { what: '… with a health method', suite: 'releases', case: 'judged by a health method', metric: 'well again' },
    {
      what: 'A failed node returns: seven workloads are spread again after',
      suite: 'control',
      case: 'a failed node returns',
      metric: 'spread again',
    },
    { what: 'A plan starts 10,000 workloads on 500 nodes in', ...LARGE_PLAN, metric: 'none runs yet' },
    { what: '… which is, against 1,000 on 50', ...LARGE_PLAN, metric: 'none runs yet, ratio' },
    { what: 'A plan finds that they all run in', ...LARGE_PLAN, metric: 'all run' },
    { what: '… which is, against 1,000 on 50', ...LARGE_PLAN, metric: 'all run, ratio' },
  ],
  placement: [{ what: 'GPUs of a recorded cluster that were allocated', ...GPUS, metric: 'GPUs allocated' }],
}

/** These contenders are no competitors: variants of DWCP, bounds that no program can reach, or a copy slower than our whole move. */
const NO_PEER = /^(v1|v3|stop-and-copy)\b|^no placement/
/** These contenders are no other programs: we have written them, or they are DWCP with other settings. */
const BASELINE =
  /^(plain socket copy|tcp|node:http|node:http proxy|a call to each cart|without background checks|kv|a disk of 64 MiB|first backup|the test guest|not durable|a direct move|Raft of DWCP|full-state push|(coarse )?FGD)$|our implementation/

/** Returns the cases of a suite that a headline shows, as its rows name them. */
export function headlineCases(suite: string): string[] {
  return Object.values(HEADLINES).flatMap((headlines) => headlines.filter((one) => one.suite === suite).map((one) => one.case))
}

/** Returns the tables of README.md and docs/performance.md, by the name of their place there. */
export function headlineTables(results: readonly SuiteResult[]): ReadonlyMap<string, string> {
  const isMeasured = (headline: Headline): boolean => results.some(({ suite }) => suite === headline.suite)
  const all = Object.entries(HEADLINES).map(([name, headlines]) => [name, headlines.filter(isMeasured)] as const)
  const measured = all.filter(([, headlines]) => headlines.length > 0)
  return new Map(
    measured.map(([name, headlines]) => {
      // README.md leaves out the worst runs, the date and the machine, because docs/performance.md states them.
      if (name === 'readme') return [`headlines ${name}`, tableOf(headlines, results, medianAlone)]
      return [`headlines ${name}`, `${tableOf(headlines, results, withWorst)}\n\n${runsOf(headlines, results)}`]
    }),
  )
}

function tableOf(headlines: readonly Headline[], results: readonly SuiteResult[], textOf: typeof withWorst): string {
  const lines = headlines.map((headline) =>
    lineOf(
      headline,
      results.find(({ suite }) => suite === headline.suite),
      textOf,
    ),
  )
  return ['| | DWCP | beside | ratio |', '| --- | --- | --- | --- |', ...lines].join('\n')
}

/** Says by which command each suite was measured, when and on what machine. */
export function runsOf(headlines: readonly Pick<Headline, 'suite'>[], results: readonly SuiteResult[]): string {
  const suites = new Set(headlines.map(({ suite }) => suite))
  const runs = results.filter(({ suite }) => suites.has(suite))
  return runs
    .map((run) => `\`pnpm bench ${run.suite}\`: ${daysOf(run)}, ${run.machine.cpu}, ${run.machine.cores} cores, Node ${run.machine.node}.`)
    .join('\n')
}

/** Names the first and the last day, since each case of a suite can be measured by itself. */
function daysOf({ date, cases = {} }: SuiteResult): string {
  const last = date.slice(0, 10)
  const [first = last] = Object.values(cases)
    .map((run) => run.date.slice(0, 10))
    .toSorted()
  return first < last ? `${first} to ${last}` : last
}

function lineOf(headline: Headline, result: SuiteResult | undefined, textOf: typeof withWorst): string {
  const { like, what } = headline
  const rows = result?.rows.filter((row) => row.case === headline.case && row.metric === headline.metric) ?? []
  const [own] = rows
  if (own?.value === undefined) throw new Error(`${what}: there is no such figure in results/`)
  const isLower = own.better === 'lower'
  const ours = textOf(own.value, isLower ? own.max : own.min, own.runs, own.unit)
  const peers = rows.filter(({ peer, peerValue }) => peer && peerValue !== undefined && !NO_PEER.test(peer) && (like?.test(peer) ?? true))
  const [best] = peers.sort((one, other) => ((one.peerValue ?? 0) - (other.peerValue ?? 0)) * (isLower ? 1 : -1))
  if (best?.peer === undefined || best.peerValue === undefined) return `| ${what} | ${ours} | | |`
  const name = BASELINE.test(best.peer) ? `${best.peer} (baseline)` : best.peer
  const theirs = textOf(best.peerValue, isLower ? best.peerMax : best.peerMin, best.peerRuns, own.unit)
  const ratio = isLower ? best.peerValue / own.value : own.value / best.peerValue
  return `| ${what} | ${ours} | ${name}: ${theirs} | ${ratioText(ratio)} |`
}

export const ratioText = (ratio: number): string => (ratio >= 10 ? String(Math.round(ratio)) : ratio.toPrecision(2))

/** A figure that is the same in all runs, such as a number of bytes, stands alone. */
export function withWorst(median: number, worst: number | undefined, runs: number | undefined, unit: string): string {
  if (runs === 1 && unit !== 'B' && unit !== 'times') return `${figure(median, unit)} (one run)`
  if (worst === undefined || worst === median) return figure(median, unit)
  return `${figure(median, unit)} (worst of ${runs}: ${short(worst)})`
}

const medianAlone: typeof withWorst = (median, _worst, _runs, unit) => figure(median, unit)

const figure = (value: number, unit: string): string =>
  `${short(value)}${unit.startsWith('1/') ? ` a ${unit === '1/s' ? 'second' : unit.slice(2)}` : ` ${unit}`}`

const short = (value: number): string =>
  (value >= 100 ? Math.round(value) : Number(value.toPrecision(value >= 10 ? 3 : 2))).toLocaleString('en-US')
