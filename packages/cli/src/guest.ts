export { type BuildGuestOptions, buildGuest } from './guest/build-guest.js'
export { fillGuest, type GuestClient, type GuestClientOptions, startGuestClient } from './guest/guest-client.js'
export { type GuestDefinition, type GuestLab, type GuestOptions, openGuestLab } from './guest/guest-lab.js'
export type { GuestNetwork } from './guest/guest-network.js'
