// Bundles the client for browsers, with the few lines that it needs of other packages: whole for bundlers, and its sockets alone for pages.
import { build } from 'esbuild'

const common = { bundle: true, format: 'esm', platform: 'browser', target: 'es2022', conditions: ['@dwcp/source'], external: ['node:*'] }
await build({ ...common, entryPoints: ['src/client.ts'], outfile: 'dist/client.js', sourcemap: true })
await build({ ...common, entryPoints: ['src/client/connect.ts'], outfile: 'dist/sockets.js', minify: true })
