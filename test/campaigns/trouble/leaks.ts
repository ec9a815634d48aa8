/**
 * Judges whether measured levels have stopped growing. The slope of a level is the median of the slopes between all
 * pairs of its samples (Theil-Sen), which a spike does not move. A leak is a slope above the limit of its unit, in a
 * trend that is too steady for chance (Mann-Kendall).
 */
import { median } from '../../../bench/statistics.ts'

/** The figures by name and unit, such as `storage, descriptors`. */
export type Levels = Record<string, number>
export type Sample = { minute: number; levels: Levels }

/** Fewer samples could not tell a trend from noise. */
export const MIN_SAMPLES = 13
/** The limits do not depend on the level, so a large process may leak no more than a small one. */
const GROWTH_PER_HOUR: Record<string, number> = {
  MiB: 32,
  KiB: 2048,
  descriptors: 20,
  keys: 150,
  streams: 2,
  consumers: 5,
}
/** Noise alone rises this many standard deviations above its mean in about one series of 40. */
const DEVIATIONS = 2

/** The first third of the samples is the warm-up. */
export function judgeLevels(samples: Sample[]): { detail: string; holds: boolean }[] {
  if (samples.length < MIN_SAMPLES) return [{ detail: `${samples.length} samples are too few to judge`, holds: false }]
  const warm = samples.slice(Math.floor(samples.length / 3))
  const { length } = warm
  const deviation = Math.sqrt((length * (length - 1) * (2 * length + 5)) / 18)
  return Object.keys(samples[0]!.levels).map(name => {
    const slopes = warm.flatMap((from, i) =>
      warm.slice(i + 1).map(to => (60 * (to.levels[name]! - from.levels[name]!)) / (to.minute - from.minute)),
    )
    const slope = median(slopes)
    const isSteady = slopes.reduce((sum, each) => sum + Math.sign(each), 0) > DEVIATIONS * deviation
    const limit = GROWTH_PER_HOUR[name.split(', ')[1]!]
    const all = samples.map(({ levels }) => Math.round(levels[name]!)).join(' ')
    const trend = `${slope.toFixed(1)} per hour, ${isSteady ? 'steadily' : 'without a steady rise'}`
    const isJudged = limit !== undefined && slopes.every(Number.isFinite)
    return {
      detail: `${name}: ${trend}; the limit is ${limit} (${all})`,
      holds: isJudged && (slope <= limit || !isSteady),
    }
  })
}
