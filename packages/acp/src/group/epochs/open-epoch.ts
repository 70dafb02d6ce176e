// Opens this member's part in one epoch, from the end of the one before, from an invitation, or from what it has stored.

import { ELECTION_TIMEOUTS_MAX } from '@dwcp/base'
import type { CommandId } from '@dwcp/interface'
import { type PbftConfiguration, votersOnly } from '../../pbft/data/configuration.js'
import { Pbft } from '../../pbft/pbft.js'
import { Signatures } from '../../pbft/signatures.js'
import { configurationFrom, NO_MEMBERS } from '../../raft/configuration.js'
import { hashOf, seedOf } from '../../raft/name-hash.js'
import { RAFT_DEFAULTS } from '../../raft/options.js'
import { isVoter } from '../../raft/quorum.js'
import { Raft } from '../../raft/raft.js'
import type { Wal, WalLog } from '../../wal/wal.js'
import { passesCheck } from '../command-check.js'
import { EpochDriver } from '../epoch-driver.js'
import type { EpochEnd, EpochEnvironment } from '../epoch-environment.js'
import { isFull } from '../ordered-writes.js'
import { cryptography } from '../pbft/cryptography.js'
import type { Introductions } from '../pbft/introductions.js'
import type { MemberRecord } from '../pbft/member-record.js'
import type { PbftHost } from '../pbft/pbft-host.js'
import { configurationIn, PbftLog } from '../pbft/pbft-log.js'
import { PbftProtocol } from '../pbft/pbft-protocol.js'
import { manifestOf } from '../pbft/state-transfer.js'
import type { Protocol, ProtocolHost } from '../protocol.js'
import { openMarks } from '../raft/disk-marks.js'
import { RaftProtocol } from '../raft/raft-protocol.js'
import { groupError } from '../state/group-errors.js'
import { headOf } from '../state/machine-state.js'
import { drawRecoveryNumber, MemberLog } from '../state/member-log.js'
import { beginEpoch, firstMembers, isSame } from './first-state.js'
import { Founding } from './founding.js'
import type { GroupSettings } from './group-options.js'
import type { EpochOrigin } from './stored-epochs.js'
import { isDamaged, recoverRaft } from './stored-epochs.js'

/** This member's part in one epoch. */
export interface Epoch {
  readonly number: number
  readonly group: EpochDriver
  /** Set if the epoch runs PBFT. */
  readonly pbft: PbftConfiguration | undefined
  /** Leaves the epoch and deletes its stored data. Call it when no member needs that any more. */
  end(): Promise<void>
}

const ENVELOPE_BYTES = 4096

export class EpochOpener {
  readonly #settings: GroupSettings
  readonly #storage: Wal
  readonly #record: MemberRecord
  readonly #introductions: Introductions
  readonly #unknownOutcomes = new Map<CommandId, number>()
  readonly #admissions: PbftHost['admissions'] = new Map()

  constructor(settings: GroupSettings, storage: Wal, record: MemberRecord, introductions: Introductions) {
    this.#settings = settings
    this.#storage = storage
    this.#record = record
    this.#introductions = introductions
  }

  async open(number: number, origin: EpochOrigin = {}): Promise<Epoch> {
    const { cluster, name } = this.#settings
    const log = this.#storage.log({ cluster, group: name, epoch: number })
    const pbft = origin.end?.pbft ?? origin.pbft ?? (origin.recovered && configurationIn(origin.recovered))
    const group = await (pbft ? this.#openPbft(number, log, pbft, origin) : this.#openRaft(number, log, origin))
    const end = async (): Promise<void> => {
      await group.close()
      await log.remove()
      await group.forget()
    }
    return { number, group, pbft, end }
  }

  /** Epoch 0, which stores nothing. */
  async found(protocol: 'pbft' | 'auto'): Promise<Epoch> {
    const { cluster, hasGrown = false, members, name } = this.#settings
    const environment = this.#environment(0, this.#storage.log({ cluster, group: name, epoch: 1 }))
    const own = { members: [...new Set(members)].sort(), protocol, hasGrown, introductions: this.#introductions }
    const group = await start(environment, (host) => new Founding({ ...host, ...own }))
    return { number: 0, group, pbft: undefined, end: () => group.close() }
  }

  #environment(epoch: number, log: WalLog): EpochEnvironment {
    const { clock, logger, name, retryMs, transport } = this.#settings
    return {
      epoch,
      log,
      transport,
      name: epoch === 1 ? name : `${name}#${epoch}`,
      clock,
      logger,
      storedSnapshot: undefined,
      ignoredMembers: undefined,
      evidence: () => this.#record.evidence,
      commandBytes: transport.maxMessageBytes / 2 - ENVELOPE_BYTES,
      retryMs,
      unknownOutcomes: this.#unknownOutcomes,
    }
  }

  async #openRaft(number: number, wal: WalLog, { commitIndex, end, recovered }: EpochOrigin): Promise<EpochDriver> {
    const settings = this.#settings
    const { cluster, clusterBytes, hasGrown = false, logger, members, name, snapshotEntries, transport } = settings
    const id = transport.self
    const log = new MemberLog(wal)
    if (end && number > 1) await beginEpoch(log, { cluster, name, number }, end)
    const stored = await recoverRaft(settings, this.#storage, log, { number, recovered })
    const { hardState, entries, storedSnapshot } = stored
    const voters = number === 1 ? await firstMembers(this.#storage, { cluster, name, self: id, hasGrown }, stored, members) : []
    const first = voters.includes(id) ? configurationFrom(votersOnly(voters)) : NO_MEMBERS
    const snapshot = storedSnapshot?.mark ?? { index: 0, term: 0, configuration: first }
    const appendBytes = Math.min(settings.appendBytes ?? Number.POSITIVE_INFINITY, transport.maxMessageBytes / 2)
    const found = { ...hardState, snapshot, entries, commitIndex, spareNumber: drawRecoveryNumber() }
    const raft = new Raft(id, found, seedOf(id), { ...settings, appendBytes, longestTimeouts: ELECTION_TIMEOUTS_MAX })
    if (end && number > 1) raft.epochBegan()
    const present = [...raft.configuration.voters.incoming]
    if (stored.isDamaged) {
      const text = `a part of what "${id}" stored cannot be read, and it knows of no other member that has it: restore a backup; or, where there are others, start it with an empty directory and no \`members\``
      // The lost part may have the entries that added the others. A member with a damaged log never leads, so it can wait for them.
      if (!hasGrown && present.length === 1 && isVoter(raft.configuration.voters, id)) throw groupError('ERR_ACP_DAMAGED', text)
      const warning =
        'some stored data of this member cannot be read: it has no vote until it has caught up with the others. If none is left, restore a backup'
      logger.warn({ id, group: name }, warning)
    }
    const isOther = members.length > 0 && [voters, present].every((known) => known.length > 0 && !isSame(members, known))
    const note = 'the group exists already and keeps its members: the `members` given here have no effect'
    if (isOther) logger.warn({ id, group: name, given: members, members: present }, note)
    const environment = { ...this.#environment(number, wal), storedSnapshot, ignoredMembers: isOther ? members : undefined }
    const own = {
      records: log,
      learnerVersions: settings.learnerVersions,
      electionTimeoutMs: settings.electionTimeoutMs ?? RAFT_DEFAULTS.electionTimeoutMs,
      storedMarks: await openMarks(this.#storage, cluster, name, number),
      envelope: { cluster: clusterBytes, epoch: number },
      // The members' intervals differ, so that they do not all write their snapshots at once.
      snapshotEntries: Math.ceil(snapshotEntries * (1 - hashOf(id) / 2)),
    }
    return start(environment, (host) => new RaftProtocol(raft, { ...host, ...own }))
  }

  async #openPbft(number: number, log: WalLog, configuration: PbftConfiguration, { end, recovered }: EpochOrigin): Promise<EpochDriver> {
    const settings = this.#settings
    const { cluster, name, transport } = settings
    const records = new PbftLog(log, configuration)
    if (!recovered) await this.#beginPbft(log, records, configuration, end)
    const found = recovered ?? (await log.recover())
    const state = found.snapshot?.state
    const head = state && (await headOf(state))
    const snapshot = state && head && { mark: head.mark, digest: (await manifestOf(state)).digest }
    const epochName = { cluster, group: name, epoch: number }
    const signatures = new Signatures(epochName, configuration, cryptography)
    const identity = { id: transport.self, signatures, key: await this.#record.key() }
    const batchBytes = Math.min(settings.appendBytes ?? Number.POSITIVE_INFINITY, transport.maxMessageBytes / 4)
    const core = new Pbft(identity, { ...records.read(found), snapshot }, head?.timeMs ?? 0, {
      ...settings,
      batchBytes,
      messageBytes: transport.maxMessageBytes,
      admits: (request) => passesCheck(request, settings.checkOf),
    })
    const environment = {
      ...this.#environment(number, log),
      // Raft may have had the same number, on a member that had lost its disk.
      name: `${name}#${number} pbft`,
      storedSnapshot: state && head && { mark: head.mark, state },
    }
    const own = { epochName, signatures, records, record: this.#record, introductions: this.#introductions, admissions: this.#admissions }
    return start(environment, (host) => new PbftProtocol(core, { ...host, ...own }))
  }

  async #beginPbft(log: WalLog, records: PbftLog, configuration: PbftConfiguration, end: EpochEnd | undefined): Promise<void> {
    // If the disk has lost logs, this epoch's may be among them.
    if (end?.wasKnown !== false && isDamaged(await log.recover())) await this.#record.dropKey()
    const mark = { index: end?.index ?? 0, term: 0, configuration: configurationFrom(votersOnly(configuration.members)) }
    const state = end && (await log.store(end.snapshot(mark)))
    try {
      await records.begin(state)
    } catch (error) {
      if (isFull(error)) await state?.discard()
      throw error
    }
  }
}

async function start(environment: EpochEnvironment, open: (host: ProtocolHost) => Protocol): Promise<EpochDriver> {
  const group = new EpochDriver(environment, open)
  await group.start()
  return group
}
