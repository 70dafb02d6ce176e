// This file is JavaScript, because the processes of tests and benchmarks load it without a build. process.d.mts documents it.
import { spawn } from 'node:child_process'
import { once } from 'node:events'

/** A stopped process doesn't notice that its parent has ended, so each is killed then. */
const running = new Set()
const killAll = () => running.forEach((child) => child.kill('SIGKILL'))

class ProcessEnded extends Error {}

export function unlessEnded(answer, instead) {
  return answer.catch((error) => (error instanceof ProcessEnded ? instead : Promise.reject(error)))
}

export function startProcess([program, ...words], { env, stdout = 'inherit' } = {}) {
  const child = spawn(program, words, {
    env: { ...process.env, ...env },
    stdio: ['ignore', stdout, 'inherit', 'ipc'],
    serialization: 'advanced',
  })
  if (child.pid === undefined) throw new Error(`${program} did not start`)
  if (running.size === 0) process.on('exit', killAll)
  running.add(child)
  /** Questions are numbered, so that a quick answer can overtake a slow one. */
  const waiting = new Map()
  let asked = 0
  const ended = (method) =>
    new ProcessEnded(`process ${child.pid} ended (${child.exitCode ?? child.signalCode}) before it answered ${method}`)
  const exited = once(child, 'exit').then(() => {
    running.delete(child)
    if (running.size === 0) process.off('exit', killAll)
    for (const { method, reject } of waiting.values()) reject(ended(method))
  })
  child.on('message', ({ number, answer, failure }) => {
    if (failure === undefined) waiting.get(number)?.resolve(answer)
    else waiting.get(number)?.reject(Object.assign(new Error(failure.message), failure))
    waiting.delete(number)
  })
  const ask = ({ method, argument }) =>
    new Promise((resolve, reject) => {
      if (!running.has(child)) throw ended(method)
      waiting.set(++asked, { method, resolve, reject })
      // If the channel is closed, the end of the process rejects the question.
      child.send({ number: asked, method, argument }, () => undefined)
    })
  return {
    pid: child.pid,
    exited,
    get isAlive() {
      return running.has(child)
    },
    ask,
    ready: () => ask({ method: 'ready' }),
    kill: (signal = 'SIGKILL') => void child.kill(signal),
    async [Symbol.asyncDispose]() {
      child.kill('SIGKILL')
      await exited
    },
  }
}

export function answerParent(methods) {
  const all = { ready: () => undefined, ...methods }
  const answer = async ({ method, argument }) => {
    try {
      if (all[method] === undefined) throw new RangeError(`no method ${method}`)
      return { answer: await all[method](argument) }
    } catch (error) {
      return { failure: { code: error?.code, message: error?.message ?? String(error), stack: error?.stack } }
    }
  }
  const end = () => process.exit(0)
  process.on('disconnect', end)
  process.on('message', (question) => {
    void answer(question).then((reply) => process.connected && process.send({ ...reply, number: question.number }))
  })
  return () => process.off('disconnect', end).disconnect()
}
