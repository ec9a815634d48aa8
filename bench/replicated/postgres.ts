/** Starts PostgreSQL with two standbys, and loads a table. */
import { chmod } from 'node:fs/promises'
import type { Dataset } from '../disk/dataset.ts'
import { postgres } from '../disk/postgres.ts'
import { drop, makeFolder } from '../process.ts'
import type { Running } from './turn.ts'

export const STANDBYS = 2

export async function startPostgres(dataset: Dataset): Promise<Running> {
  const folder = await makeFolder()
  // PostgreSQL runs as another user.
  await chmod(folder, 0o755)
  const { offer, pids, fill, fillTickets, stop } = await postgres(STANDBYS).start(folder, dataset)
  await fill()
  return {
    offer,
    fillTickets,
    roles: () => ({ primary: pids().slice(0, 1), standbys: pids().slice(1) }),
    stop: () => stop().then(() => drop(folder)),
  }
}
