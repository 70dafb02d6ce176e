export { LinkedAbort, onAbort, unlessAborted, unlessLate } from './abort.js'
export { readAddress, writeAddress } from './address.js'
export { afterPromises } from './after-promises.js'
export { AsyncQueue, type QueueLimit } from './async-queue.js'
export { Backoff, type BackoffOptions } from './backoff.js'
export { fromBase64, toBase64 } from './base64.js'
export { ByteReader, type ReadErrorFactory } from './byte-reader.js'
export { ByteWriter, joinBytes } from './byte-writer.js'
export {
  type Check,
  checkArray,
  checkBoolean,
  checkBytes,
  checkFields,
  checkFunction,
  checkInteger,
  checkIterable,
  checkNumber,
  checkObject,
  checkOneOf,
  checkPositive,
  checkSignal,
  checkString,
  integerIn,
  listOf,
  type NumberRange,
  numberIn,
  objectOf,
  oneOf,
  TIMER_MS_MAX,
  withMethods,
  wrongType,
} from './check-arguments.js'
export { completeLogger } from './complete-logger.js'
export { type ErrorRecord, errorRecord } from './control/control-errors.js'
export { openControlSocket } from './control/control-socket.js'
export { readJsonLines } from './control/json-lines.js'
export { type ControlArguments, type ControlHandler, serveControl } from './control/serve-control.js'
export { cryptoFunction } from './crypto-function.js'
export { disposable, disposeOnError, registerOnce } from './disposable.js'
export { type ReplaceFileOptions, replaceFile, type UntilRoomOptions, untilRoom, writeAgain, writeAll } from './durable-file.js'
export { detailsOf } from './error-details.js'
export { asError, codeOf, ignoring, isAddressInUse, isSystemError, messageOf } from './error-text.js'
export {
  APPEND_TIMEOUT_MS,
  CHECKPOINT_TIMEOUT_MS,
  cutOffLimitMs,
  DEFERRAL_MS_MAX,
  DISCONNECTED_MS,
  ELECTION_TIMEOUT_MS,
  ELECTION_TIMEOUTS_MAX,
  FAILBACK_COOLDOWN_MS,
  FAILOVER_AFTER_MS,
  failoverWarning,
  GONE_AFTER_MS,
  GRACE_MS,
  HANG_MS,
  HEARTBEAT_MS,
  LATE_MS,
  PROBE_INTERVAL_MS,
  QEMU_COMMAND_MS,
  replicaSilenceMs,
  STAGGER_MS,
  STALL_MS,
  STREAM_PING_MS,
  STREAM_SILENCE_MS,
  SUSPICION_INTERVALS,
  stuckLimitMs,
} from './failover-limits.js'
export { HangWatch } from './hang-watch.js'
export { ageMsOf, CLOCK_TOLERANCE_MS } from './host/age.js'
export { cgroupFolders, freeMemoryBytes, memoryLimits, readKernelFile } from './host/cgroups.js'
export { authorityFault, chainFault, credentialsOf, credentialWarnings } from './host/credential-warnings.js'
export { buildFromDebian, cacheFolder, KERNEL_PACKAGE, type UnpackedPackages } from './host/debian-packages.js'
export { OwnTime, patientClock, type Stopwatch } from './host/own-time.js'
export { FORBIDDEN_IPV4, lookUpPermitted } from './host/permitted-addresses.js'
export { SteadyDeadlines } from './host/steady-deadlines.js'
export { refuseUnknown, warnApplication } from './host/unknown-options.js'
export { invariant } from './invariant.js'
export { isRecord } from './is-record.js'
export { isZeros } from './is-zeros.js'
export { parseJsonText } from './json-text.js'
export { LatestQueue } from './latest-queue.js'
export { callListener, guarded, guardedLogger, Listeners, reportThrown } from './listeners.js'
export { nearestWord, similarWord } from './nearest-word.js'
export { Notifier } from './notifier.js'
export { Owned } from './owned.js'
export { packageFolder, versionOfBuild } from './package-folder.js'
export { PendingMap } from './pending-map.js'
export { type ReadLimit, readFileLimited, readInto, readStartSync, readStreamLimited } from './read-limited.js'
export { type DiskBytes, hashDiskBytes, type ReceivedDisks, receiveDisks, type SentDisks } from './receive-disks.js'
export { seededIntegers, seededRandom } from './seeded-random.js'
export { Semaphore } from './semaphore.js'
export { MAX_ZERO_BYTES, PIECE_BYTES, sendDiskImages, sendImage, type UploadPiece } from './send-image.js'
export { KeyedSerialQueue, SerialQueue } from './serial-queue.js'
export { settleEach, valuesOf } from './settle-each.js'
export { SharedAbort } from './shared-abort.js'
export { isWeakSignature, verifySignature, verifySignatureAsync } from './signature.js'
export { crowdDelayMs, every, everyWhile, type Pause, type Repetition, sleep, sleepUntilAborted, Wakeups } from './sleep.js'
export { changedIds, entriesOf, SortedList } from './sorted-list.js'
export {
  faultOfName,
  foldName,
  isAbsoluteAnywhere,
  isDistinctFileName,
  NAME_FAULTS,
  type NameFault,
  whyNoFileName,
  withSlashes,
} from './system/file-names.js'
export {
  BUSY_CODES,
  isFileBusy,
  linkCommand,
  linkDirectory,
  makeDirectory,
  RENAME_PAUSES_MS,
  renameOver,
  requireSyncableFiles,
  syncDirectory,
} from './system/files.js'
export { connectPrivately, controlPath } from './system/private-socket.js'
export { endProcessTree } from './system/process-tree.js'
export { isMarkAlive, markProcess, processOfMark, processorMsOf } from './system/processes.js'
export { type System, shellCommands, system, systemOf, whyNotHere } from './system/system.js'
export { untilAborted } from './until-aborted.js'
export { type Repeating, untilAnswered } from './until-answered.js'
export { writeWholeFile } from './whole-file.js'
export { type ImageReader, withDiskImages } from './with-disk-images.js'
export { withoutUndefined } from './without-undefined.js'
export { WorkQueue } from './work-queue.js'
