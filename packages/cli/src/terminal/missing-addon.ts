import { system } from '@dwcp/base'
import type { Backend } from '@dwcp/native-rdma'
import { socketBackend } from '@dwcp/native-rdma/socket'
import { printNotice } from './output.js'

/**
 * Warns in one line if the addon is missing, since npm hides the messages of its installation. Says nothing if the user has switched the
 * addon off.
 */
export function warnAboutMissingAddon(): void {
  const text = process.env['DWCP_NATIVE'] === 'off' ? undefined : missingAddonText(socketBackend())
  if (text !== undefined) printNotice(`dwcp: ${text}`)
}

/** The warning, or undefined if the addon is loaded, even if some of its parts are not available here. */
export function missingAddonText({ isAddonMissing, reason }: Backend): string | undefined {
  if (!isAddonMissing) return undefined
  const { isLinux, name } = system()
  if (!isLinux) return `no addon. JavaScript serves, slower, which is usual on ${name}`
  return `${reason}. JavaScript serves, slower: "dwcp doctor" says what to do`
}
