import type { MachineOrder, MachineProvider } from '@dwcp/interface'
import { describe, expect, test as plain } from 'vitest'

/** One place where machines are rented. */
export interface ProviderLab {
  /** A new provider, as after a restart, for a cluster. */
  open(cluster: string): MachineProvider | Promise<MachineProvider>
  /** An order that this place accepts. */
  order(name: string): MachineOrder
  /** More machines than one page of its list has. @defaultValue 3 */
  readonly many?: number
  close(): Promise<void>
}

const { signal } = new AbortController()
const names = async (provider: MachineProvider): Promise<readonly string[]> => (await provider.list(signal)).map(({ name }) => name).sort()

/** The rules of `MachineProvider` (packages/interface/src/machine-provider.ts), one test for each. */
export function providerCompliance(name: string, openLab: () => Promise<ProviderLab>): void {
  describe(`MachineProvider: ${name}`, () => {
    const test = plain.extend('lab', async ({ onTestFinished }) => {
      const lab = await openLab()
      onTestFinished(() => lab.close())
      return lab
    })

    test('lists a machine from its creation until it is destroyed, also after a restart, and destroys it twice without an error', async ({
      lab,
    }) => {
      const provider = await lab.open('lab')
      expect(await provider.list(signal)).toEqual([])
      const machine = await provider.create(lab.order('m-1'), signal)
      const restarted = await lab.open('lab')
      expect(await restarted.list(signal)).toEqual([{ id: machine.id, name: 'm-1' }])
      await restarted.destroy(machine.id, signal)
      expect(await provider.list(signal)).toEqual([])
      await provider.destroy(machine.id, signal)
    })

    test('makes one machine of an order that is repeated', async ({ lab }) => {
      const machine = await (await lab.open('lab')).create(lab.order('m-1'), signal)
      const restarted = await lab.open('lab')
      expect(await restarted.create(lab.order('m-1'), signal)).toEqual(machine)
      expect(await restarted.list(signal)).toEqual([machine])
    })

    test('lists all machines of its cluster, spot ones too, and none of another', async ({ lab }) => {
      const own = await lab.open('Lab.One')
      const other = await lab.open('Lab.One-2')
      const wanted = Array.from({ length: lab.many ?? 3 }, (_, index) => `m-${index}`)
      await other.create(lab.order('other'), signal)
      for (const [index, one] of wanted.entries()) await own.create({ ...lab.order(one), isSpot: index === 0 }, signal)
      expect(await names(own)).toEqual(wanted.toSorted())
      expect(await names(other)).toEqual(['other'])
    })

    test('destroys only the machine that is named', async ({ lab }) => {
      const provider = await lab.open('lab')
      const { id } = await provider.create(lab.order('m-1'), signal)
      await provider.create(lab.order('m-10'), signal)
      await provider.destroy(id, signal)
      expect(await names(provider)).toEqual(['m-10'])
    })

    test('rejects each call whose signal has aborted, and changes nothing', async ({ lab }) => {
      const provider = await lab.open('lab')
      const { id } = await provider.create(lab.order('m-1'), signal)
      const aborted = AbortSignal.abort()
      await expect(provider.list(aborted)).rejects.toThrow(/abort/i)
      await expect(provider.create(lab.order('m-2'), aborted)).rejects.toThrow(/abort/i)
      await expect(provider.destroy(id, aborted)).rejects.toThrow(/abort/i)
      expect(await names(provider)).toEqual(['m-1'])
    })
  })
}
