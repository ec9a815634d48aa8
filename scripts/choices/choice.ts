/** The choices of `npm run bench`, `campaign` and `suite`. Each has a table in this folder. */

/** A choice is a shell command and a sentence about it. The user's arguments are appended to the command. */
export type Choices = Record<string, [command: string, about: string]>

export function listOf(script: string, choices: Choices): string {
  const width = Math.max(...Object.keys(choices).map(name => name.length))
  const rows = Object.entries(choices).map(([name, [, about]]) => `  ${name.padEnd(width)}  ${about}`)
  return [`Usage: npm run ${script} -- NAME [OPTIONS]`, '', ...rows].join('\n')
}
