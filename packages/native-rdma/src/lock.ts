export { lockDirectory, lockOwner } from './addon/lock-directory.js'
