/**
 * The tiers of the tests, each with its projects in vitest.config.ts, and the minutes that it may take on two cores. Each is a step of
 * `.ci/run`. The minutes of the scenarios are those of the quick ones.
 */
export const TIERS = {
  test: { projects: ['packages', 'repository'], limitMinutes: 5 },
  nodes: { projects: ['nodes', 'alone'], limitMinutes: 11 },
  scenarios: { projects: ['scenarios'], limitMinutes: 12 },
}
