/** The interface of a fault. */
import type { Random } from '../random.ts'
import type { Site } from './site.ts'

export type Fault = {
  /** The expected effect, in addition to no loss and no wrong answer. */
  expects: string
  /** The fault needs the sandbox's networks or disks. */
  boxed?: true
  /** The fault applies only to this kind of log. */
  log?: Site['log']
  /** If this is false, the fault is left out. */
  isPossible?: boolean
  /** Injects and undoes the fault under load, and returns its target. */
  play(site: Site, random: Random): Promise<string>
}
