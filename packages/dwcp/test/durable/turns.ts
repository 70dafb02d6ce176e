import { shareOf } from '@dwcp/sim'

const TURNS = ['group', 'kills', 'full disk', 'old copy'] as const

/** The costly tests of durable nodes take turns, and a whole run has all. */
export const hasTurn = (test: (typeof TURNS)[number]): boolean => shareOf('durable nodes', TURNS, 1).includes(test)
