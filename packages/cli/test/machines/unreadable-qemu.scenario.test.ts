// Yama keeps a restarted node from reading the memory of its QEMU. A filter of system calls does the same on any kernel.
import { spawn, spawnSync } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { inspectHost } from '@dwcp/core/machines'
import { expect, onTestFinished, test } from 'vitest'
import { WAIT } from '../durable-nodes.ts'
import { processesIn } from '../qemu-processes.ts'
import { twoBuilds } from '../two-builds.ts'

/** Runs a command under a filter that answers the system call 310 of x64, which is process_vm_readv, with EPERM. */
const FILTERED = `import ctypes, os, struct, sys
rules = ctypes.create_string_buffer(struct.pack('HBBI' * 4, 0x20, 0, 0, 0, 0x15, 0, 1, 310, 6, 0, 0, 0x50001, 6, 0, 0, 0x7fff0000))
prctl = ctypes.CDLL(None).prctl
assert prctl(38, 1, 0, 0, 0) == 0 and prctl(22, 2, struct.pack('HP', 4, ctypes.addressof(rules)), 0, 0) == 0
os.execv(sys.argv[1], sys.argv[1:])`
const { directoryOf, dwcp, folders, start } = twoBuilds('')
const canRun = process.arch === 'x64' && (await inspectHost()).problem === undefined && spawnSync('python3', ['-V']).status === 0

test.runIf(canRun)(
  'a node that may not read its QEMU moves the machine, and says why it has no baseline',
  { timeout: 120_000 },
  async () => {
    mkdirSync(directoryOf('definitions'))
    writeFileSync(join(directoryOf('definitions'), 'vm.json'), JSON.stringify({ memory: '16392KiB', args: ['-nodefaults'] }))
    const node = ['node', '--machines', directoryOf('definitions'), '--mode', 'datacenter']
    const { address } = await start('today', 'b', node)
    const where = ['--node-id', 'a', '--dir', directoryOf('a'), '--listen', '127.0.0.1:0', '--plaintext']
    const child = spawn('python3', ['-c', FILTERED, process.execPath, join(folders.today, 'packages/cli/dist/main.js'), ...node, ...where])
    onTestFinished(() => void child.kill('SIGKILL'))
    let log = ''
    for (const output of [child.stdout, child.stderr]) output.on('data', (text) => (log += text))
    try {
      await expect.poll(() => log, WAIT).toContain('listens on')
      await dwcp('today', 'start', '--machine', 'vm', '--dir', directoryOf('a'))
      await dwcp('today', 'migrate', 'vm', '--to', address, '--exceed-downtime', '--dir', directoryOf('a'))
      await expect.poll(() => log, WAIT).toMatch(/warn.*no baseline could be made.*CAP_SYS_PTRACE/)
    } finally {
      for (const id of ['a', 'b']) for (const pid of processesIn(directoryOf(id))) process.kill(pid, 'SIGKILL')
    }
  },
)
