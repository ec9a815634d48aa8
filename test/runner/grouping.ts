/** Decides which test files share a process. The same files always form the same groups, so a run can be repeated. */

/** Larger groups load the server less often, and smaller ones keep all cores busy until the end of a run. */
const GROUP_FILES: Record<string, number> = { unit: 40, api: 18, contract: 20 }
const DEFAULT_GROUP_FILES = 4

/** Groups consecutive files of the same folder of `test/`. */
export function groupsOf(files: string[]): string[][] {
  return [...Map.groupBy(files, file => file.split('/')[1]!)].flatMap(([folder, members]) => {
    const count = Math.ceil(members.length / (GROUP_FILES[folder] ?? DEFAULT_GROUP_FILES))
    return [...Map.groupBy(members, (_, i) => Math.floor((i * count) / members.length)).values()]
  })
}
