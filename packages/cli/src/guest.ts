export { buildGuest } from './demo/guest/build-guest.js'
export { fillGuest, type GuestClient, startGuestClient } from './demo/guest/guest-client.js'
export { type GuestDefinition, type GuestLab, type GuestOptions, openGuestLab } from './demo/guest/guest-lab.js'
