// Tests that the built packages work where users put them: in a sandbox such as that of Jest, and in a bundle.
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { createRequire, isBuiltin } from 'node:module'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { compileFunction, createContext, runInContext } from 'node:vm'
import { expect, onTestFinished, test } from 'vitest'
import { publishable, root, typedEntries } from './workspace.mjs'

const core = join(root, 'packages', 'dwcp')

/** Loads CommonJS as Jest does: with the classes of a new realm but those of bytes, Node's modules from the main one, and no `import()`. */
function requireInSandbox(...entries: readonly string[]) {
  const context = createContext({ ArrayBuffer, Uint8Array })
  const own = new Set(runInContext('Object.getOwnPropertyNames(globalThis)', context))
  for (const name of Object.getOwnPropertyNames(globalThis)) if (!own.has(name)) context[name] = Reflect.get(globalThis, name)
  const modules = new Map()
  const load = (file: string) => {
    if (modules.has(file)) return modules.get(file).exports
    const module = runInContext('({ exports: {} })', context)
    const outer = createRequire(file)
    modules.set(file, module)
    const run = compileFunction(readFileSync(file, 'utf8'), ['module', 'exports', 'require', '__filename', '__dirname'], {
      parsingContext: context,
      filename: file,
    })
    run(module, module.exports, (name: string) => (isBuiltin(name) ? outer(name) : load(outer.resolve(name))), file, dirname(file))
    return module.exports
  }
  return entries.length === 1 ? load(entries[0] ?? '') : Object.assign({}, ...entries.map(load))
}

test('nodes run in a sandbox: with TLS, a group, shared state and a migration', { timeout: 60_000 }, async () => {
  const dwcp = requireInSandbox(...['index', 'security', 'samples'].map((entry) => join(core, 'dist', `${entry}.cjs`)))
  const home = mkdtempSync(join(tmpdir(), 'dwcp-sandbox-'))
  onTestFinished(() => rmSync(home, { recursive: true, force: true }))
  await dwcp.foundCluster(join(home, 'identity'), { cluster: 'lab', nodeId: 'lone' })
  const tls = await dwcp.openIdentity(join(home, 'identity'))
  await using lone = await dwcp.startNode({ id: 'lone', dataDirectory: join(home, 'lone'), tls, group: { members: ['lone'] } })
  await (await lone.kv).put('key', Buffer.from('bytes of the main realm'))
  lone.state.map('map').set('key', Buffer.from('more of them'))
  await lone.state.flush()
  await using a = await dwcp.startNode({ id: 'a', dataDirectory: join(home, 'a'), plaintext: true })
  await using b = await dwcp.startNode({ id: 'b', dataDirectory: join(home, 'b'), plaintext: true })
  await a.run(await dwcp.loadWorkload('kv'), { id: 'store' })
  expect((await a.migrate('store', b.address)).to).toBe('b')
})

test('CommonJS is strict, and has exports that a spy can replace', () => {
  const file = join(root, 'packages', 'interface', 'dist', 'index.cjs')
  const exported = requireInSandbox(file)
  expect(Object.getOwnPropertyDescriptor(exported, 'isDwcpError')).toMatchObject({ writable: true, configurable: true })
  // Only a strict function refuses to tell its caller.
  expect(() => exported.isDwcpError.caller).toThrow('strict mode')
})

test.each(publishable())('the public and the internal entries of $name share one copy, as modules and as CommonJS', async (one) => {
  const require = createRequire(join(one.directory, 'package.json'))
  const { exports } = one.manifest
  for (const { specifier } of typedEntries(one)) {
    const key = specifier.slice(one.name.length)
    const targets = [exports[`.${key}`], exports[`./internal${key}`]]
    if (targets.includes(undefined)) continue
    // Node loads the modules too, since the test runner would load its own copy of each.
    for (const kind of ['import', 'require']) {
      const [shown, internal] = targets.map((target) => require(target[kind].default))
      expect(Object.keys(internal).length).toBeGreaterThan(0)
      for (const [name, value] of Object.entries(shown)) expect(internal[name], `${name} of ${specifier}`).toBe(value)
    }
  }
})

test('a client bundles without the optional packages', async () => {
  const { build } = createRequire(createRequire(join(core, 'package.json')).resolve('tsup'))('esbuild')
  const stdin = { contents: "export { connectClient } from './dist/index.js'", resolveDir: core }
  const { errors } = await build({
    stdin,
    bundle: true,
    platform: 'node',
    format: 'esm',
    write: false,
    logLevel: 'silent',
    alias: { lmdb: 'not-installed' },
  })
  expect(errors).toEqual([])
})

test('no library tells values by the classes of its realm, or leaves the verdict on a signature to Node', () => {
  const unportable =
    /instanceof (Error|Uint8Array|ArrayBuffer|Object|Array|Promise|Date)\b|v\.instance\(|import \{[^}]*\bverify\b[^}]*\} from 'node:crypto'/
  // The command line and worker threads have a realm to themselves.
  const found = publishable()
    .filter(({ name }) => name !== '@dwcp/cli')
    .flatMap(({ directory }) =>
      readdirSync(join(directory, 'src'), { recursive: true, encoding: 'utf8' }).map((file) => join(directory, 'src', file)),
    )
    .filter((file) => /(?<!\.test)\.ts$/.test(file) && !file.includes('/wasm/src/worker/') && unportable.test(readFileSync(file, 'utf8')))
  expect(found).toEqual([])
})
