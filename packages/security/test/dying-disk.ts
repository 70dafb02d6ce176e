import { type Disk, nodeDisk, type OpenFile } from '../src/disk.ts'

/** Simulates a process that is killed before step `at`, or in the middle of it if it is a write. All later steps do nothing. */
function dyingDisk(at: number): Disk & { readonly died: boolean } {
  let steps = 0
  let died = false
  const step = (): void => {
    died ||= steps >= at
    steps += 1
    if (died) throw new Error('killed')
  }
  const open = async (opening: () => Promise<OpenFile>): Promise<OpenFile> => {
    step()
    const file = await opening()
    return {
      async write(bytes) {
        if (steps >= at && !died) await file.write(bytes.subarray(0, bytes.byteLength / 2))
        step()
        await file.write(bytes)
      },
      async sync() {
        step()
        await file.sync()
      },
      async close() {
        await file.close()
        step()
      },
    }
  }
  return {
    get died() {
      return died
    },
    create: (path) => open(() => nodeDisk.create(path)),
    append: (path) => open(() => nodeDisk.append(path)),
    async rename(from, to) {
      step()
      await nodeDisk.rename(from, to)
    },
    async syncDirectory(path) {
      step()
      await nodeDisk.syncDirectory(path)
    },
    async remove(path) {
      step()
      await nodeDisk.remove(path)
    },
  }
}

/** Runs `work` on disks that fail one step later each time, until it succeeds. @returns the number of failures. */
export async function atEveryStep(work: (disk: Disk) => Promise<unknown>, check: (hasDied: boolean) => Promise<void>): Promise<number> {
  for (let at = 0; at < 100; at += 1) {
    const disk = dyingDisk(at)
    await work(disk).catch((error: unknown) => {
      if (!disk.died) throw error
    })
    await check(disk.died)
    if (!disk.died) return at
  }
  throw new Error('it never ended')
}
