/** The program of a child process: it asks the main process for its role and options, and starts. */
import { connectToMain } from '../workers/child.ts'
import { preferRequestThread, tuneCollector } from './collector.ts'

export async function run(): Promise<void> {
  tuneCollector()
  const main = await connectToMain()
  if (!('isEmbedded' in main.options && main.options.isEmbedded)) preferRequestThread()
  if (main.role === 'request') await (await import('../api/request-process.ts')).startRequestProcess(main)
  else await (await import('../storage/storage-process.ts')).startStorageProcess(main)
  main.channel.notify('ready')
}
