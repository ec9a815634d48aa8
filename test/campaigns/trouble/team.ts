/** The campaign's end of the workload in a team's pod. */
import { createInterface } from 'node:readline'
import type { Launched } from '../../../scripts/process.ts'
import type { Application } from '../../kubelet/application.ts'
import type { Answers, Reply } from './workload-protocol.ts'

export class Team {
  readonly application: Application
  readonly #workload: Launched
  readonly #lines: AsyncIterator<string>

  /** Resolves when the team's tables exist. */
  static async start(application: Application, seed: number): Promise<Team> {
    const team = new Team(application, application.launch(`test/campaigns/trouble/workload.ts ${seed}`))
    await team.#nextAnswer()
    return team
  }

  private constructor(application: Application, workload: Launched) {
    this.application = application
    this.#workload = workload
    this.#lines = createInterface({ input: workload.child.stdout! })[Symbol.asyncIterator]()
  }

  /** Errors: a check has failed. */
  ask<Command extends keyof Answers>(command: Command): Promise<Answers[Command]> {
    this.#workload.child.stdin!.write(`${command}\n`)
    return this.#nextAnswer() as Promise<Answers[Command]>
  }

  async #nextAnswer(): Promise<unknown> {
    const { done, value } = await this.#lines.next()
    if (done) throw new Error(`The workload of ${this.application.team} has ended: ${this.#workload.stderr()}`)
    const reply: Reply = JSON.parse(value)
    if ('error' in reply) throw new Error(`${this.application.team}: ${reply.error}`)
    return reply.answer
  }
}
