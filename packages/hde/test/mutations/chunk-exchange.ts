import type { ChunkDecoder, ChunkMode } from '../../src/index.ts'
import { noise, prose } from '../support.ts'
import type { Seed, Target } from './attack.ts'
import { answerParts, chunkStreamParts, questionParts } from './frame-parts.ts'
import type { Modules } from './modules.ts'
import { gathered } from './streams.ts'

const LIMITS = { tags: 4_096, groupBytes: 65_536, objectBytes: 1 << 20, relatedBytes: 1 << 20 }
/** The memory limit: a group and the known bytes around it, known stretches, the parts of a question, and the tables of a codec. */
const LIMIT_BYTES = 4 * LIMITS.groupBytes + (2 << 20)
const REFUSALS = /^ERR_HDE_(CORRUPT|LIMIT|VERSION)$/
const NAME = 'an object'

const older = Buffer.concat([prose(41, 14_000), noise(42, 5_000)])

/** A newer version with moved, replaced and missing pieces, so that every question is asked and partly answered with yes. */
const newer = Buffer.concat([
  older.subarray(5_000, 12_000),
  noise(43, 300),
  older.subarray(1_000, 4_500),
  prose(44, 900),
  older.subarray(13_000),
])
const pages = Buffer.concat([older.subarray(4_096, 8_192), noise(45, 1_000), older.subarray(8_192 + 1_000, 17_000)])

/** The questions and answers of both sides, and the stream that was then sent. */
interface Exchange {
  readonly questions: readonly Uint8Array[]
  readonly answers: readonly Uint8Array[]
  readonly stream: Uint8Array
  readonly object: Buffer
  readonly mode: ChunkMode
}

/** Recorded exchanges, and a function that creates a receiver in the same state. */
interface Sides {
  readonly exchanges: readonly Exchange[]
  readonly receiver: () => ChunkDecoder
}

async function sides(makes: Modules, reads: Modules): Promise<Sides> {
  const store = await reads.hde.createMemoryStore()
  await store.put(older, { name: NAME })
  await store.put(Buffer.concat([older, noise(46, 4_096)]), { name: NAME, chunks: 'pages' })
  const receiver = (): ChunkDecoder => reads.hde.createChunkDecoder({ store, name: NAME, limits: LIMITS })
  const objects: readonly (readonly [Buffer, ChunkMode])[] = [
    [newer, 'content'],
    [pages, 'pages'],
    [older, 'content'],
    [Buffer.alloc(0), 'content'],
  ]
  const exchanges: Exchange[] = []
  for (const [object, mode] of objects) exchanges.push(await exchange(makes, receiver(), object, mode))
  return { exchanges, receiver }
}

async function exchange({ hde }: Modules, receiver: ChunkDecoder, object: Buffer, mode: ChunkMode): Promise<Exchange> {
  const questions: Uint8Array[] = []
  const answers: Uint8Array[] = []
  const encoder = hde.createChunkEncoder({ chunks: mode })
  const have = await encoder.have(object, async (question) => {
    const answer = await receiver.answer(question)
    questions.push(question)
    answers.push(answer)
    return answer
  })
  const stream = await gathered(encoder.encode(object, { have }))
  await receiver[Symbol.asyncDispose]()
  return { questions, answers, stream, object, mode }
}

async function afterQuestions(receiver: ChunkDecoder, questions: readonly Uint8Array[]): Promise<ChunkDecoder> {
  for (const question of questions) await receiver.answer(question)
  return receiver
}

/** Changes one question. The stream after it then belongs to another object, or still to the right one. */
export async function chunkQuestions(makes: Modules, reads: Modules): Promise<Target> {
  const { exchanges, receiver } = await sides(makes, reads)
  const seeds = exchanges.flatMap(({ questions, stream }) =>
    questions.map((question, index): Seed => {
      const decode = async (mutant: Uint8Array): Promise<Uint8Array> => {
        await using decoder = await afterQuestions(receiver(), questions.slice(0, index))
        await decoder.answer(mutant)
        for (const next of questions.slice(index + 1)) await decoder.answer(next)
        return gathered(decoder.decode(stream))
      }
      return { parts: () => questionParts(question), decode }
    }),
  )
  return { name: 'chunk questions', seeds, refusals: REFUSALS, limitBytes: LIMIT_BYTES }
}

/** Changes one answer. The encoder then sends too much or too little, which the decoder must detect. */
export async function chunkAnswers(makes: Modules, reads: Modules): Promise<Target> {
  const { exchanges, receiver } = await sides(makes, reads)
  const seeds = exchanges.flatMap(({ answers, object, mode }) =>
    answers.map((answer, index): Seed => {
      const decode = async (mutant: Uint8Array): Promise<Uint8Array> => {
        await using decoder = receiver()
        const encoder = reads.hde.createChunkEncoder({ chunks: mode })
        let asked = 0
        const have = await encoder.have(object, async (question) => {
          const honest = await decoder.answer(question)
          asked += 1
          return asked === index + 1 ? mutant : honest
        })
        return gathered(decoder.decode(encoder.encode(object, { have })))
      }
      return { parts: () => answerParts(answer), decode }
    }),
  )
  // The limit is doubled, because the encoder runs here too.
  return { name: 'chunk answers', seeds, refusals: REFUSALS, limitBytes: 2 * LIMIT_BYTES }
}

/** Changes the stream, after valid questions and without any. */
export async function chunkStreams(makes: Modules, reads: Modules): Promise<Target> {
  const { exchanges, receiver } = await sides(makes, reads)
  const seeds: Seed[] = []
  for (const { questions, stream } of exchanges) {
    const decoder = await afterQuestions(receiver(), questions)
    seeds.push({ parts: () => chunkStreamParts(stream), decode: (mutant) => gathered(decoder.decode(mutant)) })
  }
  for (const object of [newer, older.subarray(0, 200)]) {
    const stream = await gathered(makes.hde.createChunkEncoder().encode(object))
    seeds.push({ parts: () => chunkStreamParts(stream), decode: (mutant) => gathered(receiver().decode(mutant)) })
  }
  return { name: 'chunk streams', seeds, refusals: REFUSALS, limitBytes: LIMIT_BYTES }
}
