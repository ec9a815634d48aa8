/**
 * Judges whether measured levels grow with the work. The slope of a level is the median of the slopes between all
 * pairs of its samples (Theil-Sen), which a spike does not move. A leak is a slope above the level's limit, in a
 * trend that is too steady for chance (Mann-Kendall).
 */
import { median } from '../../../bench/statistics.ts'

/** The figures by owner and kind, such as `storage, descriptors`. */
export type Levels = Record<string, number>
/** `count` is the work so far, such as the number of requests. */
export type Sample = { count: number; levels: Levels }
/** The growth that one unit of work may cause, by the level's whole name or by its kind. */
export type Limits = Record<string, number>
export type Verdict = { name: string; slope: number; limit: number | undefined; isSteady: boolean; holds: boolean }

/** Fewer samples could not tell a trend from noise. */
export const MIN_SAMPLES = 13
/** Noise alone rises this many standard deviations above its mean in about one series of 40. */
const DEVIATIONS = 2

/** The first third of the samples is the warm-up. A level fails if it lacks a limit or samples. */
export function judgeLevels(samples: Sample[], limits: Limits): Verdict[] {
  const warm = samples.slice(Math.floor(samples.length / 3))
  const { length } = warm
  const deviation = Math.sqrt((length * (length - 1) * (2 * length + 5)) / 18)
  return Object.keys(samples[0]!.levels).map(name => {
    const slopes = warm.flatMap((from, i) =>
      warm.slice(i + 1).map(to => (to.levels[name]! - from.levels[name]!) / (to.count - from.count)),
    )
    const slope = median(slopes)
    const isSteady = slopes.reduce((sum, each) => sum + Math.sign(each), 0) > DEVIATIONS * deviation
    const limit = limits[name] ?? limits[name.split(', ')[1]!]
    const isJudged = limit !== undefined && samples.length >= MIN_SAMPLES && slopes.every(Number.isFinite)
    return { name, slope, limit, isSteady, holds: isJudged && (slope <= limit || !isSteady) }
  })
}
