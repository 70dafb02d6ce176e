// Types what a page of the manual says, as a new user would. Start it as root on Linux by `unshare --mount --net --pid --fork --kill-child
// node scripts/manual.mjs README.md`. CONTRIBUTING.md says how a page marks its blocks. manual-machines.mjs makes the machines on which
// they are typed. `--frozen` behind the page types it as 3.4.0 had it.
import { createMachines } from './manual-machines.mjs'
import { blocksOf, frozenPage, typedPage } from './manual-pages.mjs'

/** This only ends a block that hangs. One of 20 commands takes a minute while five pages share a slow host. */
const LONGEST_BLOCK_MS = Number(process.env['DWCP_MANUAL_BLOCK_MS'] ?? 180_000)
/** Languages of blocks that are only read. */
const READ = ['text', 'mermaid']

const page = process.argv[2] ?? ''
// Pages of 3.4.0 that are joined by ' + ' are typed one after the other, on the same machines.
const texts = process.argv[3] === '--frozen' ? page.split(' + ').map(frozenPage) : [typedPage(page)]
const machines = createMachines()
let typed = 0
let last
for (const { language, words, body } of blocksOf(texts.join('\n'))) {
  const options = new Map(words.split(/\s+/).map((word) => word.split('=')))
  const names = options.get('on') ?? 'here'
  const user = options.get('as') ?? 'root'
  for (const alternatives of names.split(',')) last = await typeAt(alternatives.split('|'), language, body, options, user)
}
await machines.close(LONGEST_BLOCK_MS)
if (typed === 0) throw new Error(`${page} has no block that could be typed`)
console.log(`${page}: ${typed} blocks typed`)
process.exit(0)

/** Types a block on the first of these machines where it works, because a page cannot know which of them leads a group. */
async function typeAt([machine, ...others], language, text, options, user) {
  try {
    return await type(language, text, options, { machine, user })
  } catch (error) {
    if (others.length === 0) throw error
    return typeAt(others, language, text, options, user)
  }
}

/** Resolves to the terminal whose output the next block may show. */
async function type(language, text, options, place) {
  if (language === 'text') await last?.shows(text, LONGEST_BLOCK_MS)
  if (language === 'Ctrl-C') await machines.interrupt(place, LONGEST_BLOCK_MS)
  if (language === 'Ctrl-C' || READ.includes(language) || options.has('untested')) return undefined
  if (options.has('long') && process.env['DWCP_WHOLE'] !== '1') return undefined
  if (options.has('needs') && !machines.has(place, options.get('needs'))) return undefined
  typed++
  if (options.has('save')) return machines.terminal(place).save(options.get('save'), text)
  if (options.has('append')) return machines.terminal(place).save(options.get('append'), text, '>>')
  if (language !== 'sh')
    throw new Error(`${page}: a block of ${language} is neither saved (save=NAME, append=NAME) nor marked as untested:\n${text}`)
  const command = text.replaceAll(/(\S+)…/g, (_, beginning) => machines.printed(beginning))
  if (options.has('killed')) return machines.another(place).begin(`${command.trimEnd()} || [ $? = 137 ]`)
  return options.has('stays') ? machines.another(place).begin(command) : machines.terminal(place).run(command, LONGEST_BLOCK_MS)
}
