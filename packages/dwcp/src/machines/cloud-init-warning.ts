// A cloud image whose cloud-init finds nothing to do boots without a key or a network, and says so only in its own log.

import type { MachineSpec } from '../kinds/run-spec.js'
import type { StartedWorkload } from '../scheduling/run-options.js'

/** How the forms of user data begin that cloud-init knows. */
const HEADER = /^\s*(#(!|cloud-config|cloud-boothook|include|part-handler)|## template:)/i
/** Cloud-init looks for the header of a MIME message only in so many characters. */
const MIME_CHARACTERS = 4096

/** Warns of user data that cloud-init ignores. Other systems read other forms from that drive, so nothing is refused. */
export function withCloudInitWarning(started: StartedWorkload, { cloudInit }: Pick<MachineSpec, 'cloudInit'>): StartedWorkload {
  const { id, ignored } = started
  const text = cloudInit?.userData ?? ''
  if (text.trim() === '' || HEADER.test(text) || /mime-version:/i.test(text.slice(0, MIME_CHARACTERS))) return started
  const warning = `cloud-init ignores the user data of ${id}, since it does not begin with a line such as "#cloud-config" or "#!"`
  return { ...started, ignored: ignored === undefined ? warning : `${ignored}; ${warning}` }
}
