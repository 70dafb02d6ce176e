// A cloud image whose cloud-init finds nothing to do boots without a key or a network, and says so only in its own log.
import type { FleetView } from '../../fleet/fleet-view.js'
import type { StartedWorkload } from '../../scheduling/run-options.js'
import type { MachineSpec } from '../run-spec.js'

/** How the forms of user data begin that cloud-init knows. */
const HEADER = /^\s*(#(!|cloud-config|cloud-boothook|include|part-handler)|## template:)/i
/** Cloud-init looks for the header of a MIME message only in so many characters. */
const MIME_CHARACTERS = 4096

/** Adds what cloud-init will lack. Other systems read other forms from that drive, so nothing is refused. */
export function withCloudInitWarning(
  started: StartedWorkload,
  { cloudInit, diskImage }: Pick<MachineSpec, 'cloudInit' | 'diskImage'>,
  view: Pick<FleetView, 'supports'>,
): StartedWorkload {
  const { id, ignored, isNew, owner } = started
  const text = cloudInit?.userData ?? ''
  const isUnknown = text.trim() !== '' && !HEADER.test(text) && !/mime-version:/i.test(text.slice(0, MIME_CHARACTERS))
  const hasNoDrive =
    cloudInit === undefined &&
    diskImage !== undefined &&
    isNew !== false &&
    owner !== undefined &&
    !view.supports(owner, 'cloud-init-drives')
  const warnings = [
    ...(isUnknown
      ? [`cloud-init ignores the user data of ${id}, since it does not begin with a line such as "#cloud-config" or "#!"`]
      : []),
    ...(hasNoDrive ? [`${owner} runs an older version, which gives a cloud image its network only with --cloud-init`] : []),
  ]
  return warnings.length === 0 ? started : { ...started, ignored: [...(ignored === undefined ? [] : [ignored]), ...warnings].join('; ') }
}
