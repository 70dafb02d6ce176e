const DECLARATION = /var (env\d*) = \/\* @__PURE__ \*\/ \$dwcp\.importEnv\(\);/

/**
 * Says whether a bundle uses `env`, since such a class waits for its node and gets secrets. The bundler also keeps `env` for
 * `import * as api` whose `api` is passed on. That counts only if the word appears somewhere else, and otherwise the import is disarmed.
 */
export function withEnvIfUsed(code: string): { readonly code: string; readonly importsEnv: boolean } {
  const [declaration, name] = DECLARATION.exec(code) ?? []
  if (declaration === undefined) return { code, importsEnv: code.includes('$dwcp.importEnv()') }
  const rest = code.replace(declaration, '').replace(`env: () => ${name},`, '')
  if (/\benv\d*\b/.test(rest)) return { code, importsEnv: true }
  // Both names have the same length, so the source map stays right.
  return { code: code.replace('$dwcp.importEnv()', () => '$dwcp.unusedEnv()'), importsEnv: false }
}
