import { expect, test } from 'vitest'
import { similarWord } from './nearest-word.ts'

const KNOWN = ['dryRun', 'value', 'timeoutMs', 'workload', 'tenant', 'shards', 'shop', 'to', 'name']

test('a word stands for a known one only if it is close', () => {
  const meant = {
    dry_run: 'dryRun',
    'DRY-RUN': 'dryRun',
    val: 'value',
    timeout: 'timeoutMs',
    wrokload: 'workload',
    nmae: 'name',
    To: 'to',
  }
  for (const [word, known] of Object.entries(meant)) expect(similarWord(word, KNOWN), word).toBe(known)
  for (const word of ['Deployment', 'remarks', 'web', 'on', 'comment', '']) expect(similarWord(word, KNOWN), word).toBeUndefined()
})
