// pnpm runs this when an application adds this repository by its URL, and npm does not. The layout of prepare.mjs is made only for
// npm, so pnpm would install a package without code and report success.
if (process.env['npm_config_user_agent']?.startsWith('pnpm/')) {
  console.error('pnpm cannot install DWCP by the URL of its repository. Use npm for that, or a release: pnpm add @dwcp/core @dwcp/cli')
  process.exitCode = 1
}
