export type { Backend } from './addon/addon.js'
export {
  acceptWaiting,
  descriptorOf,
  getCongestionControl,
  setCongestionControl,
  setMaxPacingRate,
  setNotSentLowWater,
  socketBackend,
  type TcpInfo,
  takeDescriptor,
  tcpInfo,
} from './stream/socket-options.js'
