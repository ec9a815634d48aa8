import { type Moment, pagesOfPart } from '../../server/services/backup/snapshots/state.ts'

/** Returns the JSON of all items of a backup, or of an archive at one time. */
export async function textsAt(moment: Moment): Promise<string[]> {
  const texts: string[] = []
  for (const part of moment.manifest.parts)
    for await (const { rows } of pagesOfPart(moment, part)) texts.push(...rows.map(({ json }) => json))
  return texts
}
