/** Runs the Terraform or OpenTofu that the command line names. Its further arguments are those of `init`. */
import { execFile } from 'node:child_process'
import { copyFile } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { promisify } from 'node:util'

const [program = 'terraform', ...initArguments] = process.argv.slice(2)
const STEP_MS = 10 * 60_000

/** Initializes `folder` with the files, and returns a function that runs a command there with the key `shop`. */
export async function terraformIn(folder: string, endpoint: string, files: string[]) {
  const env = {
    PATH: process.env.PATH,
    HOME: folder,
    CHECKPOINT_DISABLE: '1',
    AWS_EC2_METADATA_DISABLED: 'true',
    AWS_REGION: 'us-east-1',
    AWS_ENDPOINT_URL: endpoint,
    AWS_ACCESS_KEY_ID: 'shop',
    AWS_SECRET_ACCESS_KEY: 'hush-shop',
  }
  async function terraform(...step: string[]): Promise<void> {
    const options = { cwd: folder, env, timeout: STEP_MS }
    const { stdout } = await promisify(execFile)(program, [...step, '-no-color', '-input=false'], options)
    console.log(`${step[0]}: ${/^(\w+ complete!|No changes\.).*/m.exec(stdout)?.[0] ?? 'ok'}`)
  }
  for (const file of files) await copyFile(join(import.meta.dirname, file), join(folder, basename(file)))
  await terraform('init', ...initArguments)
  return terraform
}
