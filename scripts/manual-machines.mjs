// Makes the machines on which the pages of the manual are typed. Each is a copy of this host's files with an empty home, and is thrown away
// in the end. They share a network of their own, in which each has a name and an address. All of this runs in namespaces of its own
// (manual.test.ts), which end with it.
import { execFileSync, spawn } from 'node:child_process'
import { chmodSync, copyFileSync, existsSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { publishable, root as repository } from './workspace.mjs'

const SCRATCH = '/mnt'
const BLOCK = '/tmp/block.sh'
/** This character ends the output of a block. The block's exit status and folder follow. */
const END = '\u0004'
const LOOK_AGAIN_MS = 20
const SAVED_MS = 10_000

export function createMachines() {
  const roots = new Map()
  const terminals = new Map()
  const others = []
  let printed = ''
  const shell = (command) => execFileSync('bash', ['-euc', command], { stdio: ['ignore', 'inherit', 'inherit'] })
  shell(`ip link set lo up; mount -t tmpfs tmpfs ${SCRATCH}; cp /etc/hosts ${SCRATCH}/hosts`)
  installPackages(join(SCRATCH, 'node_modules'))

  const rootOf = (name) => {
    const known = roots.get(name)
    if (known !== undefined) return known
    const base = join(SCRATCH, name)
    const files = join(SCRATCH, name, 'files')
    const address = `127.0.0.${roots.size + 1}`
    writeFileSync(join(SCRATCH, 'hosts'), `${address} ${name}.example\n`, { flag: 'a' })
    shell(`
      mkdir -p ${base}/upper ${base}/work ${files}
      mount -t overlay overlay -o lowerdir=/,upperdir=${base}/upper,workdir=${base}/work ${files}
      mount --rbind /dev ${files}/dev
      mount -t proc proc ${files}/proc
      for folder in root tmp run; do mount -t tmpfs tmpfs ${files}/$folder; done
      chmod 1777 ${files}/tmp
      echo ${address} > ${files}/etc/manual-address
      touch ${files}/etc/hosts ${files}/usr/local/bin/node
      mount --bind ${SCRATCH}/hosts ${files}/etc/hosts
      mount --bind '${process.execPath}' ${files}/usr/local/bin/node
      mkdir -p '${files}${repository}'
      mount --bind '${repository}' '${files}${repository}'
      ln -sf '${repository}/packages/cli/dist/main.js' ${files}/usr/local/bin/dwcp`)
    // Folders of this host stand for those that take the page long to make. What the page writes to them is thrown away too.
    for (const [place, folder] of Object.entries(JSON.parse(process.env['DWCP_MANUAL_FOLDERS'] ?? '{}'))) {
      const given = `${base}/given${place}`
      shell(`
        mkdir -p ${given}/upper ${given}/work ${files}${place}
        mount -t overlay overlay -o 'lowerdir=${folder},upperdir=${given}/upper,workdir=${given}/work' ${files}${place}`)
    }
    shell(`cp -R ${SCRATCH}/node_modules ${files}/root/node_modules`)
    for (const command of ['systemctl', 'journalctl']) {
      copyFileSync(join(repository, 'scripts', 'manual-systemctl.sh'), join(files, 'usr/local/bin', command))
      chmodSync(join(files, 'usr/local/bin', command), 0o755)
    }
    roots.set(name, files)
    return files
  }
  const open = ({ machine, user }, folder) => {
    return new Terminal(rootOf(machine), { user, folder, print: (text) => (printed += text) })
  }
  const terminal = (place) => {
    const key = `${place.user}@${place.machine}`
    const former = terminals.get(key)
    const known = former === undefined || former.hasEnded ? open(place) : former
    terminals.set(key, known)
    return known
  }
  return {
    terminal,
    /** Whether a file is there. */
    has: ({ machine }, path) => existsSync(join(rootOf(machine), path)),
    /** Opens one more terminal, in the folder where the first one is. */
    another(place) {
      const opened = open(place, terminal(place).folder)
      others.push({ place, opened })
      return opened
    },
    /** Presses Ctrl-C in the last terminal that `another` has opened there. */
    async interrupt({ machine, user }, limitMs) {
      const index = others.findLastIndex(({ place }) => place.machine === machine && place.user === user)
      if (index < 0) throw new Error(`nothing goes on at ${machine}`)
      await others.splice(index, 1)[0].opened.interrupt(limitMs)
    },
    /** Returns the last word with this beginning that any terminal has printed. */
    printed(beginning) {
      const word = printed.split(/\s+/).findLast((one) => one.startsWith(beginning) && one !== beginning)
      if (word === undefined) throw new Error(`nothing that begins with ${beginning} was printed`)
      return word
    },
    async close(limitMs) {
      for (const { opened } of others.splice(0).toReversed()) await opened.interrupt(limitMs)
    },
  }
}

/** Installs what an application has once it has installed DWCP, and the compiler of AssemblyScript. */
function installPackages(folder) {
  const compiler = join(repository, 'packages', 'wasm', 'node_modules', 'assemblyscript')
  mkdirSync(join(folder, '@dwcp'), { recursive: true })
  mkdirSync(join(folder, '.bin'))
  for (const { name, folder: own } of publishable()) symlinkSync(join(repository, 'packages', own), join(folder, name))
  symlinkSync(compiler, join(folder, 'assemblyscript'))
  symlinkSync(join(compiler, 'bin', 'asc.js'), join(folder, '.bin', 'asc'))
}

class Terminal {
  folder = undefined
  #files
  #shell
  /** A command that fails ends its terminal. */
  hasEnded = false
  #printed = ''
  /** Where the output of the last block begins. */
  #from = 0

  constructor(files, { user, folder, print }) {
    this.#files = files
    // The shell has a process group of its own, because Ctrl-C is for everything that runs in the terminal.
    this.#shell = spawn('chroot', [files, 'su', '--login', '--shell', '/bin/bash', user], { detached: true })
    for (const stream of [this.#shell.stdout, this.#shell.stderr]) {
      stream.setEncoding('utf8').on('data', (text) => {
        this.#printed += text
        print(text)
      })
    }
    this.#shell.once('close', () => (this.hasEnded = true))
    this.#shell.stdin.write(`set -eo pipefail; exec 2>&1; umask 022; ${folder === undefined ? '' : `cd '${folder}'`}\n`)
  }

  async run(command, limitMs) {
    await this.begin(command)
    await this.#end(limitMs)
    return this
  }

  async begin(command) {
    this.#from = this.#printed.length
    this.command = command
    const file = `${BLOCK}.${process.hrtime.bigint()}`
    writeFileSync(join(this.#files, file), command)
    this.#shell.stdin.write(`. ${file} < /dev/null; printf '\\n${END}%s %s\\n' $? "$PWD"\n`)
    return this
  }

  async save(name, text, into = '>') {
    return this.run(`cat ${into} ${name} <<'END OF FILE'\n${text}END OF FILE\n`, SAVED_MS)
  }

  /** Waits until each line of `text` was printed, in this order; `…` stands for anything. */
  async shows(text, limitMs) {
    const lines = text.trimEnd().split('\n')
    const patterns = lines.map((line) => line.trim().split('…').map(escaped).join('.*'))
    for (const [at, line] of lines.entries()) {
      const soFar = new RegExp(patterns.slice(0, at + 1).join('[^]*?\n?.*'))
      await this.#until(() => soFar.test(this.output), limitMs, `did not print "${line}"`)
    }
  }

  async interrupt(limitMs) {
    process.kill(-Number(this.#shell.pid), 'SIGINT')
    await this.#end(limitMs)
  }

  get output() {
    return this.#printed.slice(this.#from)
  }

  async #end(limitMs) {
    const end = new RegExp(`${END}(\\d+) (.*)\n`)
    await this.#until(() => end.test(this.output), limitMs, 'did not end')
    const [, status, folder] = end.exec(this.output)
    if (status !== '0') throw new Error(`ended with ${status}: ${this.command}\n${this.output}`)
    this.folder = folder
  }

  async #until(isSo, limitMs, otherwise) {
    for (const startMs = performance.now(); !isSo(); await pause(LOOK_AGAIN_MS)) {
      if (this.hasEnded || performance.now() - startMs > limitMs) throw new Error(`A block ${otherwise}:\n${this.command}\n${this.output}`)
    }
  }
}

const escaped = (text) => text.replaceAll(/[.*+?^${}()|[\]\\]/g, '\\$&')
