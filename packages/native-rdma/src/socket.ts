export type { Backend } from './addon/addon.js'
export {
  getCongestionControl,
  setCongestionControl,
  setMaxPacingRate,
  setNotSentLowWater,
  socketBackend,
  type TcpInfo,
  tcpInfo,
} from './stream/socket-options.js'
