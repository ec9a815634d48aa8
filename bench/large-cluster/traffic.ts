/** How the items and the requests of the modelled table are spread over the hashes, and what they cost. */

export type Range = { from: number; to: number }

/** `hot` is the share of the requests that go to a thousandth of the hashes. With `grows`, each write adds an item. */
export type Traffic = { rate: number; writes: number; hot?: number; grows?: boolean }

export const ITEM_BYTES = 1000

/**
 * The seconds of a request thread for one request. The first two are roughly those of one process on the performance page.
 * A follower is assumed to need half of its leader's time.
 */
export const COST = { read: 1 / 29_000, write: 1 / 9100, followedWrite: 0.5 / 9100 }

const HASHES = 2 ** 32
const HOT: Range = { from: 0.4 * HASHES, to: 0.401 * HASHES }
/** The density varies by this much around its mean, so that partitions differ. */
const SKEW = 0.3
const QUANTILES = 32

function wavyShare({ from, to }: Range, waves: number): number {
  const angle = (2 * Math.PI * waves) / HASHES
  return (to - from + (SKEW * (Math.sin(angle * to) - Math.sin(angle * from))) / angle) / HASHES
}

export function shareOfItems(range: Range): number {
  return wavyShare(range, 7)
}

export function shareOfRequests(range: Range, { hot = 0, grows }: Traffic): number {
  if (grows) return shareOfItems(range)
  const ofHot = Math.max(0, Math.min(range.to, HOT.to) - Math.max(range.from, HOT.from)) / (HOT.to - HOT.from)
  return (1 - hot) * wavyShare(range, 11) + hot * ofHot
}

/** Returns the hashes that divide the requests of the range into equal parts. */
export function quantilesOf(range: Range, traffic: Traffic): number[] {
  const whole = shareOfRequests(range, traffic)
  return Array.from({ length: QUANTILES - 1 }, (_, i) => {
    let { from: low, to: high } = range
    while (high - low > 1) {
      const middle = Math.floor((low + high) / 2)
      if (shareOfRequests({ from: range.from, to: middle }, traffic) < (whole * (i + 1)) / QUANTILES) low = middle
      else high = middle
    }
    return high
  })
}
