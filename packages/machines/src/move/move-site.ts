import { MachineSite } from '../qemu/machine-site.js'
import { BaselineFiles } from './reuse/baseline-files.js'

/** The directories of a node's machines, with the baselines of those that have left, for their way back. */
export class MoveSite extends MachineSite {
  readonly baselines: BaselineFiles

  constructor(definitions: string, directory: string, baselineSpaceBytes?: number, allow: readonly string[] = []) {
    super(definitions, directory, allow)
    this.baselines = new BaselineFiles(this.directory, baselineSpaceBytes)
  }
}
