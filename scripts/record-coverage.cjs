// Is preloaded into the processes that tests start, and writes what ran of the built packages. NODE_V8_COVERAGE would also read every source
// map and write it into the report, which doubles the time of a command.
const { writeFileSync } = process.getBuiltinModule('node:fs')
const { Session } = process.getBuiltinModule('node:inspector')
const { isMainThread } = process.getBuiltinModule('node:worker_threads')

const directory = process.env['DWCP_COVERAGE_DIRECTORY']
if (directory !== undefined && isMainThread) {
  const session = new Session()
  session.connect()
  session.post('Profiler.enable')
  session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: true })
  // A session within the process answers at once. It reports what its callback throws, such as a full disk, as a warning that is too late to show.
  process.once('exit', () =>
    session.post('Profiler.takePreciseCoverage', (_, { result }) => {
      const built = result.filter(({ url }) => /\/packages\/[^/]+\/dist\//.test(url))
      writeFileSync(`${directory}/${process.pid}-${Date.now()}.json`, JSON.stringify({ result: built }))
    }),
  )
}
