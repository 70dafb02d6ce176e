// Refuses exports without a doc comment.
import { publicApi } from './public-api.mjs'

const exported = publicApi().flatMap(({ specifier, names }) => names.map((one) => ({ specifier, ...one })))
const bare = exported.filter(({ isDocumented }) => !isDocumented)
for (const { specifier, name } of bare) console.error(`check:api: ${specifier} exports ${name} without a doc comment`)
if (bare.length > 0) process.exitCode = 1
else console.log(`check:api: all ${exported.length} exports have a doc comment`)
