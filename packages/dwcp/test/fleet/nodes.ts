import { mkdtempSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { eventually } from '@dwcp/compliance'
import { silentLogger } from '@dwcp/interface'
import { expect, onTestFinished } from 'vitest'
import { type DwcpNode, type NodeOptions, startNode } from '../../src/index.ts'

export const states = (node: DwcpNode): string =>
  node.fleet
    .nodes()
    .map(({ id, state }) => `${id} ${state}`)
    .join(', ')

export const places = (node: DwcpNode): readonly string[] => node.fleet.workloads().map((each) => `${each.id} on ${each.node}`)

/** Waits until each of the nodes knows that all of them are alive. */
export async function acquainted(...nodes: readonly DwcpNode[]): Promise<void> {
  await eventually(() => {
    for (const node of nodes) for (const { id } of nodes) expect(states(node)).toContain(`${id} alive`)
  })
}

/** Nodes in this process, which close when the test ends. Their links are not probed unless a test asks for it. */
export class TestNodes {
  readonly home: string = mkdtempSync(join(tmpdir(), 'dwcp-fleet-'))
  readonly warnings: string[] = []
  readonly #started: DwcpNode[] = []

  constructor() {
    onTestFinished(async () => {
      await Promise.all(this.#started.map((node) => node.close()))
      await rm(this.home, { recursive: true, force: true })
    })
  }

  async start(id: string, options: Partial<NodeOptions> = {}): Promise<DwcpNode> {
    const warn = (_fields: unknown, message?: string): void => void this.warnings.push(`${id}: ${message}`)
    const node = await startNode({
      id,
      dataDirectory: join(this.home, id),
      mode: 'datacenter',
      logger: { ...silentLogger, warn, error: warn },
      ...(options.tls ? {} : { plaintext: true }),
      ...options,
    })
    this.#started.push(node)
    return node
  }

  /** Starts a, and b and c that join it. */
  async three(...options: readonly Partial<NodeOptions>[]): Promise<readonly [DwcpNode, DwcpNode, DwcpNode]> {
    const a = await this.start('a', options[0])
    const b = await this.start('b', { join: [a.address], ...options[1] })
    const c = await this.start('c', { join: [a.address], ...options[2] })
    await acquainted(a, b, c)
    return [a, b, c]
  }
}
