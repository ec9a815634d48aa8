/** A server that a benchmark measures. */
export type Contestant = {
  name: string
  version: string
  /** Whether it has tables to fill. */
  fills: boolean
  /** The command line of a server with its data in that empty folder. */
  command(port: number, data: string): string[]
}
