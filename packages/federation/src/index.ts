export { clusterOf, nameAbroad, nodeOf } from './names.js'
