import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { readSpecs } from '../src/specs/read-specs.ts'

function read(...lines: readonly string[]): ReturnType<typeof readSpecs> {
  const folder = mkdtempSync(join(tmpdir(), 'dwcp-spelling-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  writeFileSync(join(folder, 'specs.yaml'), lines.join('\n'))
  return readSpecs(join(folder, 'specs.yaml'))
}

test('each amount of each kind of spec takes the usual spellings, and is stored as released members read it', async () => {
  const typed = 'cpu: 500m, memory: 128Mi'
  const stored = { cpu: 0.5, memory: '128MiB' }
  const specs = await read(
    `- { kind: workload, name: w, program: kv, upgradePause: 1m30s, demand: { ${typed} } }`,
    `- { kind: node, name: a, replaceAfter: 1w, reserved: { ${typed} } }`,
    `- { kind: tenant, name: t, quota: { ${typed}, store: 1.5Gi } }`,
    '- { kind: backup, name: b, node: a, to: /b, every: 30m }',
    `- { kind: pool, name: p, provider: local, wait: 1h30m, idle: 60s, limits: { nodes: 1, usdPerHour: 1 },`,
    `    machines: [{ type: s, ${typed}, usdPerHour: 1 }] }`,
  )
  expect(specs).toMatchObject([
    { upgradePause: '90s', demand: stored },
    { replaceAfter: '7d', reserved: stored },
    { quota: { ...stored, store: '1536MiB' } },
    { every: '30min' },
    { wait: '90min', idle: '60s', machines: [stored] },
  ])
})

test('a key of a label stays as it is written, also through a merge', async () => {
  const [spec] = await read('{ kind: workload, name: w, program: kv, nodeLabels: { 1.10: a, 010: b, <<: { 1e3: c } } }')
  expect(spec).toMatchObject({ nodeLabels: { '1.10': 'a', '010': 'b', '1e3': 'c' } })
})

test('a hint names only what is close', async () => {
  await expect(read('kind: Deployment')).rejects.toThrow('there is no kind "Deployment". The kinds are workload,')
  await expect(read('kind: Workloads')).rejects.toThrow('did you mean "workload"?')
  await expect(read('{ kind: workload, name: w, program: kv, remarks: x }')).rejects.toThrow('"remarks" is unknown. The keys are')
})
