import { access } from 'node:fs/promises'
import { dirname, resolve } from 'node:path'
import { checkString, isSystemError, messageOf, readFileLimited, readStreamLimited } from '@dwcp/base'
import { decodeFile } from '@dwcp/base/text'
import { isDwcpError, type WorkloadImage } from '@dwcp/interface'
import type { CST } from 'yaml'
import { checkSpecs, type Mistake, refusal } from './check-specs.js'
import { isSealed, SEED_PARTS } from './cloud-init.js'
import { withImages } from './image-specs.js'
import { isBundled, isDigest, PROGRAM_BYTES_MAX, requireModule } from './modules.js'
import type { Spec, WorkloadSpec } from './spec.js'

const LIMIT = { maxBytes: 2 ** 20 }
/** The parser needs memory for each open level, and a file of nothing else would use up a small heap. */
const MAX_DEPTH = 100
/** The usual causes of two errors of the parser. */
const HINTS: Readonly<Record<string, string>> = {
  DUPLICATE_KEY: '; write --- between two specs',
  MULTILINE_IMPLICIT_KEY: '; write "key: value" with a plain space, and begin a comment with #',
}

/**
 * Reads the specs of a YAML or JSON file, or of the standard input for `-`. The programs that it names are read or built, and its
 * images opened, with paths relative to the file. Each document of the file is one spec or a list of them.
 *
 * @param options - `pull` gets each image that begins with `docker://`. By default it is `pullImage` of `@dwcp/core/machines`.
 * `cacheFolder` is the option of `buildProgram`.
 * @throws `ERR_CONTROL_SPEC` with the file and line of each mistake.
 */
export async function readSpecs(
  file: string,
  options: { readonly pull?: (source: string) => Promise<WorkloadImage>; readonly cacheFolder?: string } = {},
): Promise<readonly Spec[]> {
  checkString('file', file)
  const name = file === '-' ? 'stdin' : file
  const bytes = await (file === '-' ? readStreamLimited(process.stdin, name, LIMIT) : readFileLimited(file, LIMIT)).catch(
    (error: unknown) => {
      throw refusal([`${name} cannot be read: ${messageOf(error)}`])
    },
  )
  const text = await decodeFile(bytes, name, (message) => refusal([message]))
  const { placeOf, values } = await parse(text.replaceAll(/\r\n?/g, '\n'), name)
  if (values.length === 0) throw refusal([`${name} has no spec`])
  const modules = new Map<string, Uint8Array>()
  const images = new Map<string, WorkloadImage>()
  const specs: Spec[] = []
  for (const [index, spec] of checkSpecs(values, placeOf).entries()) {
    if (spec.kind === 'workload' && spec.diskImage !== undefined) {
      specs.push(await openMachine(spec, dirname(file), (...path) => placeOf([index, ...path])))
      continue
    }
    if (spec.kind === 'workload' && typeof spec.image === 'string' && !isDigest(spec.image)) {
      const { openImage, pullImage } = await import('@dwcp/core/machines')
      const { pull = pullImage } = options
      const open = (source: string): Promise<WorkloadImage> =>
        (source.startsWith('docker://') ? pull(source) : openImage(resolve(dirname(file), source))).catch((error: unknown) => {
          // A pull that its caller has ended is no mistake in the file.
          if (isDwcpError(error) && !error.code.startsWith('ERR_MACHINE_')) throw error
          throw refusal([`${placeOf([index, 'image'])}: ${messageOf(error)}`])
        })
      const image = images.get(spec.image) ?? (await open(spec.image))
      images.set(spec.image, image)
      specs.push({ ...spec, image })
      continue
    }
    if (spec.kind !== 'workload' || typeof spec.program !== 'string' || isDigest(spec.program) || isBundled(spec.program)) {
      specs.push(spec)
      continue
    }
    const source = spec.program
    try {
      const program = modules.get(source) ?? (await load(resolve(dirname(file), source), options.cacheFolder))
      modules.set(source, program)
      specs.push({ ...spec, program })
    } catch (error) {
      const why = isSystemError(error, 'ENOENT')
        ? `there is no file ${resolve(dirname(file), source)}, and no bundled program of that name`
        : messageOf(error)
      throw refusal([`${placeOf([index, 'program'])}: ${why}`])
    }
  }
  return specs
}

/** Opens the disk images of a spec, and reads cloud-init's files. A text of several lines is the data itself. */
async function openMachine(spec: WorkloadSpec, folder: string, placeOf: (...path: string[]) => string): Promise<WorkloadSpec> {
  const refuseAt =
    (...path: string[]) =>
    (error: unknown): Promise<never> =>
      Promise.reject(refusal([`${placeOf(...path)}: ${messageOf(error)}`]))
  const cloudInit = { ...spec.cloudInit }
  for (const part of SEED_PARTS) {
    const path = cloudInit[part]
    if (path === undefined || isSealed(path) || path.includes('\n')) continue
    cloudInit[part] = await readFileLimited(resolve(folder, path), LIMIT)
      .then((bytes) => decodeFile(bytes, path))
      .catch(refuseAt('cloudInit', part))
  }
  return withImages({ ...spec, ...(spec.cloudInit && { cloudInit }) }, async (image, ...path) =>
    typeof image === 'string' && !isDigest(image)
      ? (await import('@dwcp/core/machines')).openDiskImage(resolve(folder, image)).catch(refuseAt(...path))
      : image,
  )
}

async function load(path: string, cacheFolder: string | undefined): Promise<Uint8Array> {
  await access(path)
  const builder = path.endsWith('.wasm') ? undefined : await import('@dwcp/program')
  if (builder?.isProgramSource(path)) return builder.buildProgram(path, { cacheFolder })
  return requireModule(await readFileLimited(path, { maxBytes: PROGRAM_BYTES_MAX }), path)
}

async function parse(
  text: string,
  name: string,
): Promise<{ readonly values: readonly unknown[]; placeOf(this: void, path: Mistake['path']): string }> {
  // A node never reads a file of specs, so it does not load the parser.
  const { Composer, isMap, isNode, isScalar, isSeq, Lexer, LineCounter, Parser } = await import('yaml')
  const lineCounter = new LineCounter()
  const at = (offset = 0): string => `${name}:${lineCounter.linePos(offset).line}`
  const startOf = (node: unknown): number | undefined => (isNode(node) ? node.range?.[0] : undefined)
  const values: unknown[] = []
  const nodes: unknown[] = []
  function* tokens(): Generator<CST.Token> {
    const parser = new Parser(lineCounter.addNewLine)
    lineCounter.addNewLine(0)
    for (const lexeme of new Lexer().lex(text)) {
      yield* parser.next(lexeme)
      if (parser.stack.length > MAX_DEPTH) throw refusal([`${at(parser.offset)}: this is nested more than ${MAX_DEPTH} levels deep`])
    }
    yield* parser.end()
  }
  for (const document of new Composer({ merge: true, stringKeys: true, logLevel: 'error' }).compose(tokens())) {
    // One mistake of syntax causes further ones, which would only mislead.
    const [error] = [...document.errors, ...document.warnings]
    if (error !== undefined) throw refusal([`${at(error.pos[0])}: ${error.message}${HINTS[error.code] ?? ''}`])
    const { contents } = document
    try {
      const value: unknown = document.toJS()
      if (value === null) continue
      for (const one of Array.isArray(value) ? value : [value]) values.push(one)
      for (const one of isSeq(contents) ? contents.items : [contents]) nodes.push(one)
    } catch (cause) {
      throw refusal([`${at(startOf(contents))}: ${messageOf(cause)}`])
    }
  }
  const placeOf = ([index, ...keys]: Mistake['path']): string => {
    let node = nodes[Number(index)]
    let offset = startOf(node)
    for (const key of keys) {
      const pair = isMap(node) ? node.items.find((one) => isScalar(one.key) && String(one.key.value) === key) : undefined
      offset = startOf(pair?.key) ?? offset
      node = pair?.value
    }
    return at(offset)
  }
  return { values, placeOf }
}
