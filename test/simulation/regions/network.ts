/** The network between regions. Each direction can be cut by itself. */

import type { Random } from '../../../scripts/harness/random.ts'
import { PEER_TARGET, PeerError, type Regions } from '../../../server/cluster/state/regions.ts'
import type { Process } from '../environment/process.ts'
import type { Json, World } from '../world.ts'
import { REGIONS } from './script.ts'

type Way = { cuts: number; drops: number; held: (() => void)[] }

/** These messages come from programming errors. */
const DEFECT = /Cannot read|is not a function|is not iterable|invariant/i

export class WideNetwork {
  readonly worlds: World[] = []
  readonly #choices: Random
  readonly #ways = REGIONS.map(() => REGIONS.map((): Way => ({ cuts: 0, drops: 0, held: [] })))

  constructor(choices: Random) {
    this.#choices = choices
  }

  /** Starts a fault of the messages from one region to another, and returns a function that ends it. */
  disturb(kind: 'cut' | 'drop', from: number, to: number): () => void {
    const way = this.#ways[from]![to]!
    const count = kind === 'cut' ? 'cuts' : 'drops'
    way[count] += 1
    return () => {
      way[count] -= 1
      // Some connections survive a cut, and deliver their old messages.
      if (way.cuts === 0)
        for (const task of way.held.splice(0)) if (this.#choices.chance(0.7)) this.#send(from, to, task)
    }
  }

  regionsOf(from: number, caller: Process): Regions {
    return {
      names: () => REGIONS.filter((_, region) => region !== from),
      keyOf: () => undefined,
      isExposed: () => false,
      call: (region, operation, input, timeoutMs) =>
        new Promise((resolve, reject) => {
          const fail = (what: string, code?: string) => reject(new PeerError(`The region ${region} ${what}`, code))
          const cancel = caller.clock.after(timeoutMs, () => fail('did not answer.'))
          this.#call(from, REGIONS.indexOf(region), operation, structuredClone(input), (status, answer) =>
            caller.event(() => {
              cancel()
              if (status === 200) return resolve(answer)
              const code = String(answer.__type).split('#').at(-1)
              fail(`answered ${code}: ${answer.message ?? answer.Message}`, status < 500 ? code : undefined)
            }),
          )
        }),
    }
  }

  #call(from: number, to: number, name: string, input: object, answered: (status: number, answer: Json) => void): void {
    const world = this.worlds[to]!
    this.#send(from, to, () => {
      const server = world.servers.get('s0')
      if (!server?.isUp()) return this.#send(to, from, () => answered(503, { __type: 'Unavailable' }))
      server.process.event(async () => {
        const { status, answer } = await server.send(`${PEER_TARGET}.${name}`, input)
        this.worlds[0]!.trace.note(`${REGIONS[from]} called ${name} of ${REGIONS[to]}: ${status}`)
        if (status !== 200 && DEFECT.test(JSON.stringify(answer))) world.defects.push(JSON.stringify(answer))
        if (status === 200 && name === 'Pull' && this.#ways[to]![from]!.drops > 0) answer.versions = []
        this.#send(to, from, () => answered(status, answer))
      })
    })
  }

  #send(from: number, to: number, task: () => void): void {
    const way = this.#ways[from]![to]!
    const delay = 5 + this.#choices.next() * (this.#choices.chance(0.02) ? 500 : 30)
    this.worlds[to]!.time.after(delay, () => (way.cuts > 0 ? void way.held.push(task) : task()))
  }
}
