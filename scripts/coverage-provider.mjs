// Vitest's coverage by V8, with one change: the reports of all test files are merged at once. Vitest merges each into the sum of those
// before it, so that its time grows with the number of test files times the number of sources.
import v8 from '@vitest/coverage-v8'

/** @returns {Promise<import('vitest/node').CoverageProvider>} */
async function getProvider() {
  const { V8CoverageProvider } = await import('@vitest/coverage-v8/dist/provider.js')
  return new (class extends V8CoverageProvider {
    readCoverageFiles({ onFileRead, onFinished, onDebug }) {
      const scripts = []
      return super.readCoverageFiles({
        onDebug,
        onFileRead: ({ result }) => scripts.push(...result),
        onFinished(project, environment) {
          onFileRead({ result: scripts.splice(0) })
          return onFinished(project, environment)
        },
      })
    }
  })()
}

// The module keeps its inspector session in itself. A copy would lose that whenever a test resets the modules, and so loads this file anew.
export default Object.assign(v8, { getProvider })
