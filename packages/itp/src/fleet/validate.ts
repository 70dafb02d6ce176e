import { isDate, isSet } from 'node:util/types'
import {
  type Check,
  checkArray,
  checkFields,
  checkNumber,
  checkObject,
  checkPositive,
  checkString,
  integerIn,
  listOf,
  numberIn,
  objectOf,
  oneOf,
} from '@dwcp/base'
import type { FleetNode, FleetTask } from '@dwcp/interface'

const MAX_MILLI = 1000

const amount = numberIn({ min: 0, max: Infinity })
const finiteAmount = numberIn({ min: 0 })
const anyNumber = numberIn({ min: -Infinity, max: Infinity })
const share = numberIn({ min: 0, max: 1 })
const texts = listOf(checkString)
/** Accepts an array or a set of strings. */
export const checkNames: Check = (name, value) => texts(name, isSet(value) ? [...value] : value)
/** Accepts a string, or a number such as the id of a row. */
export const checkId: Check = (name, value) => Number.isFinite(value) || checkString(name, value)
const time: Check = (name, value) => anyNumber(name, isDate(value) ? value.getTime() : value)
const domain = oneOf(['trusted', 'untrusted'])
const topology = oneOf(['node', 'zone', 'region'])
const labels: Check = (name, value) => {
  checkObject(name, value)
  // Labels are only compared, which works for every value but an object.
  for (const [label, text] of Object.entries(value)) if (typeof text === 'object' && text !== null) checkString(`${name}.${label}`, text)
}
const resources = (cpuMilli: Check, memoryBytes: Check = cpuMilli): Check =>
  objectOf({ cpuMilli, memoryBytes }, { diskBytes: amount, networkBytesPerSecond: amount })
/** Only the estimate of distances needs the coordinates. */
const location = objectOf(
  {},
  { latitude: checkNumber, longitude: checkNumber, region: checkString, zone: checkString, jurisdiction: checkString },
)
const places = listOf(objectOf({ service: checkString, topology }))
const milli = integerIn({ min: 0, max: MAX_MILLI })

const node = objectOf(
  {
    capacity: resources(checkPositive, (name, value) => checkPositive(name, value, { max: Infinity })),
    free: resources(finiteAmount, amount),
    gpus: listOf(objectOf({ freeMilli: milli }, { model: checkString, memoryBytes: amount })),
    labels,
    taints: texts,
  },
  {
    architecture: checkString,
    location,
    usdPerHour: finiteAmount,
    gramsCo2PerHour: finiteAmount,
    certifications: texts,
    domain,
    reputation: share,
    maintenance: listOf(objectOf({ fromMs: time, toMs: time })),
  },
)

const task = objectOf(
  { demand: resources(finiteAmount) },
  {
    gpu: (name, value) => value === false || checkFields(name, value, { count: checkNumber, milli: checkNumber }, { models: checkNames }),
    architecture: checkString,
    tolerations: texts,
    jurisdictions: texts,
    priority: anyNumber,
    nodeLabels: labels,
    certifications: texts,
    domain,
    leastReputation: checkNumber,
    traffic: listOf(objectOf({ with: location }, { bytesPerHour: finiteAmount, mostRttMs: amount })),
    expectedMs: amount,
    service: checkString,
    near: places,
    apart: places,
    spread: objectOf({ topology, mostSkew: amount }),
    gang: checkString,
  },
)

/** @throws `TypeError`, `RangeError` */
export function checkNode(given: FleetNode): void {
  checkFields('node', given, { id: checkId })
  node(given.id, given)
  if (given.capacity.memoryBytes !== Infinity) finiteAmount(`${given.id}.free.memoryBytes`, given.free.memoryBytes)
}

/** Fills in a demand that leaves out CPU or memory. Anything else is left to {@link checkTask}. */
export function withDemand(given: FleetTask): FleetTask {
  const demand: Partial<FleetTask['demand']> | undefined = given?.demand
  const { cpuMilli, memoryBytes } = demand ?? {}
  if ((cpuMilli === undefined) === (memoryBytes === undefined)) return given
  return { ...given, demand: { ...demand, cpuMilli: cpuMilli ?? 0, memoryBytes: memoryBytes ?? 0 } }
}

/** Applies {@link withDemand} to a list. Anything else is left to {@link checkTasks}. */
export const withDemands = (tasks: readonly FleetTask[]): readonly FleetTask[] => (Array.isArray(tasks) ? tasks.map(withDemand) : tasks)

/** @throws `TypeError`, `RangeError` */
export function checkTask(given: FleetTask): void {
  checkFields('task', given, { id: checkId })
  const { gpu, id } = given
  task(id, given)
  if (!gpu) return
  const isWhole = gpu.milli === MAX_MILLI
  const isPart = gpu.count === 1 && Number.isInteger(gpu.milli) && gpu.milli > 0 && gpu.milli < MAX_MILLI
  if (!(Number.isInteger(gpu.count) && gpu.count > 0 && (isWhole || isPart)))
    throw new RangeError(`${id} asks for ${gpu.count} × ${gpu.milli} thousandths of a GPU: ask for a part of one GPU, or for whole ones`)
}

/** @throws `TypeError`, `RangeError` */
export function checkTasks(name: string, tasks: readonly FleetTask[]): void {
  checkArray(name, tasks)
  for (const one of tasks) checkTask(one)
}

/** @throws `TypeError`, `RangeError` */
export function checkCluster(tasks: readonly FleetTask[], nodes: readonly FleetNode[]): void {
  checkTasks('tasks', tasks)
  checkArray('nodes', nodes)
  for (const one of nodes) checkNode(one)
}
