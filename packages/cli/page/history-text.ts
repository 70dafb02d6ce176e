import type { Answer } from './view.js'

/** A spec as it was applied at one time. */
export type Revision = Answer<'spec.history'>['revisions'][number]

/** Cuts each digest in a text to a length that people can compare. */
export const withShortDigests = (text: string): string => text.replace(/sha-?256:([\da-f]{12})[\da-f]{52}(;\w+=\w+)*/g, 'sha256:$1')

/** Says how one key differs from the revision before. */
export const changeText = ({ key, from = 'none', to = 'none' }: Revision['changes'][number]): string =>
  withShortDigests(`${key}: ${from} → ${to}`)
