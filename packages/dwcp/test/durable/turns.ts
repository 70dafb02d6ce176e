import { shareOf } from '@dwcp/sim'

const TURNS = ['group', 'kills'] as const

/** The two costly tests of durable nodes take turns, and a whole run has both. */
export const hasTurn = (test: (typeof TURNS)[number]): boolean => shareOf('durable nodes', TURNS, 1).includes(test)
