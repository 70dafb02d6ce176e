// Tells whether the guest has booted since its settings or secrets were changed. It is on the disk, so each node that gets the machine knows.
import { VERDICT_OFFSET } from './guest-trial.js'

/** The page to which each boot writes the stamp of the settings that it has read. It follows the verdict, so that one read gets both. */
export const STAMP_OFFSET: number = VERDICT_OFFSET + 4096
const NOTED = '/dev/.dwcp/stamped'

/** The part of the settings' script that writes the stamp. The script is read several times, and first by root. */
export const noteStamp = (stamp: string | undefined): string =>
  stamp === undefined
    ? ''
    : `\n[ -e ${NOTED} ] || { : >${NOTED}; echo ${stamp} | dd of=/dev/vda bs=4096 seek=${STAMP_OFFSET / 4096} conv=sync,fsync status=none; }`
