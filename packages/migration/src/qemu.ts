export { createQemuDriver, type LibvirtReport, openDiskImage, openImage, pullImage, type QemuDriverOptions } from '@dwcp/machines'
