export { lockDirectory } from './addon/lock-directory.js'
