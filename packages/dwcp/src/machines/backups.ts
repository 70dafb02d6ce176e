import { withoutUndefined } from '@dwcp/base'
import { DwcpError, type NodeId, uidOfDisks } from '@dwcp/interface/internal'
import type { MachineBackups } from '../extensions/backup-types.js'
import type { Checkpoints } from '../fleet/checkpoints.js'
import type { FleetView } from '../fleet/fleet-view.js'
import { asAsked } from '../fleet/room.js'
import { MACHINE_KIND } from '../kinds/kind-names.js'
import type { Kinds } from '../kinds/kinds.js'
import { inspectArchive, rehearseArchives } from './archives.js'
import type { FleetDisks } from './fleet-disks.js'
import { copiesInWords } from './off-copies.js'
import { noteText, parseNote, stoppedNote } from './wanted-note.js'

interface BackupParts {
  readonly self: NodeId
  readonly kinds: Kinds
  readonly checkpoints: Checkpoints
  readonly disks: FleetDisks
  readonly view: FleetView
}

export function machineBackups({ checkpoints, disks, kinds, self, view }: BackupParts): MachineBackups {
  return {
    list: () => disks.newest().flatMap(({ id, kind, node, sizeBytes }) => (kind === MACHINE_KIND ? [{ id, node, sizeBytes }] : [])),
    async copy(workload, { isForFile, node, signal, since }, sink) {
      if (node !== self && !view.isAlive(node)) throw new DwcpError('ERR_CORE_NO_ANSWER', `its node ${node} does not answer`)
      return checkpoints.fetch(node, workload, sink, { signal, isForFile, archive: withoutUndefined({ since }) })
    },
    inspect: inspectArchive,
    rehearse: rehearseArchives,
    describeCopies(workload) {
      const known = disks.heardOf(workload)
      return known.all.length === 0 ? undefined : copiesInWords(known)
    },
    async holders(workload) {
      const { all, answered, newest } = await disks.survey(workload)
      return all
        .filter(({ node }) => answered.has(node))
        .map((one) => ({ node: one.node, isNewest: newest.includes(one), isOff: one.isOff, isStopped: one.isStopped }))
    },
    async restore(workload, archives, signal, inPlace, original = workload) {
      const store = kinds.require(MACHINE_KIND).archives
      if (store === undefined) throw new DwcpError('ERR_CORE_UNSUPPORTED', `the driver of machines on ${self} restores no backups`)
      const { all, answered, newest } = await disks.survey(workload)
      const holder = newest.find(({ node, sizeBytes }) => answered.has(node) && sizeBytes > 0)?.node
      if (holder !== undefined && inPlace === undefined)
        throw new DwcpError('ERR_CORE_DISKS', `${holder} has disks of ${workload}: choose another name with --as, or delete them first`)
      // The list is cut off when it gets long, so the disks that exist come first.
      const replaces = [...new Set([...all.map((one) => one.identity), ...all.flatMap((one) => one.replaces)])]
      const { turnOff, ...wanted } = inPlace ?? {}
      const noteFor = (archived: string | undefined): string => noteText({ ...parseNote(MACHINE_KIND, archived), ...wanted })
      const clone = original !== workload && disks.heardOf(original).all.length > 0 ? { others: disks.newest() } : undefined
      const leaveOff = (archived: string | undefined): string => stoppedNote(MACHINE_KIND, archived)
      const options = {
        replaces,
        signal,
        clone,
        isRenamed: original !== workload,
        leaveOff,
        original: disks.newest().find(({ id }) => id === original),
      }
      const [uid] = [...newest.filter(({ node }) => node === self), ...newest, ...all].map(uidOfDisks)
      const notes = await store.restore(workload, archives, { ...options, ...(inPlace && { inPlace: { noteFor, turnOff, uid } }) })
      await disks.local.read(workload)
      return notes
    },
    async startOf(workload) {
      const here = await disks.local.stored(workload)
      const fields = (here?.disks ?? disks.newest().find(({ id }) => id === workload))?.fields
      return { ...(here && asAsked(here.note.needs)), machine: fields?.['machine'] ?? workload }
    },
  }
}
