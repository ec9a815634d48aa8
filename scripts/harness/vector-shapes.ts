/** Seeded vectors that are hard to search, in the order in which they are written. */
import { randomOf } from './random.ts'

export const SHAPES = [
  'one-cluster',
  'late-cluster',
  'reloaded',
  'near-clusters',
  'many-clusters',
  'outside',
  'drift',
] as const
export type Shape = (typeof SHAPES)[number]

export function shapeOf(shape: Shape, count: number, dimensions: number, searches: number) {
  const random = randomOf(1, 0)
  const normal = () => Math.sqrt(-2 * Math.log(1 - random.next())) * Math.cos(2 * Math.PI * random.next())
  const around = (centre: Float32Array, noise = 3) => centre.map(float => float + noise * normal())
  const centres = Array.from({ length: 200 }, () => around(new Float32Array(dimensions), 100))
  const [first, second] = centres as [Float32Array, Float32Array]
  const near = around(first, 4)
  // `time` runs from 0 to 1.
  const centreAt: (time: number) => Float32Array = {
    'one-cluster': () => first,
    'late-cluster': (time: number) => (time < 0.19 ? first : second),
    reloaded: () => (random.chance(0.19) ? first : second),
    'near-clusters': () => random.pick([first, near]),
    'many-clusters': () => centres[random.below(20)]!,
    // The clusters are too small for centres of their own, and the queries lie in none of them.
    outside: () => random.pick(centres),
    drift: (time: number) => first.map((float, i) => (1 - time) * float + time * second[i]!),
  }[shape]
  return {
    items: Array.from({ length: count }, (_, i) => around(centreAt(i / count))),
    queries: Array.from({ length: searches }, () => around(centreAt(random.next()), shape === 'outside' ? 200 : 3)),
  }
}
