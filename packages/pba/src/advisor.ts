/** The part that a running node needs. It loads faster than the whole package, which has a reader of CSV files. */

export { createRateAdvisor, type PredictiveAdvisor, type RateAdvisorOptions } from './rate-advisor.js'
