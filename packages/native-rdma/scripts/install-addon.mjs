// Runs where this package is installed: builds the addon unless the one that came along loads here. A clone builds it by `npm run build`.
import { existsSync } from 'node:fs'
import { createRequire } from 'node:module'
import { constants } from 'node:os'
import { join, resolve } from 'node:path'

const root = resolve(import.meta.dirname, '..')
if (!existsSync(join(root, 'src')) && !loads()) await import('./build-addon.mjs')

function loads() {
  try {
    // This chooses as `locate` in src/addon/addon.ts does.
    const path = createRequire(import.meta.url)('node-gyp-build').path(root)
    process.dlopen({ exports: {} }, 'RTLD_DEEPBIND' in constants.dlopen ? path : path.replace(/\.glibc\.node$/, '.musl.node'))
    return true
  } catch {
    return false
  }
}
