/** Packs and installs the package outside the checkout, with Node 20 or this process's Node on the PATH. */
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import { cp, mkdir, readdir, writeFile } from 'node:fs/promises'
import { delimiter, dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'

export const CHECKOUT = fileURLToPath(new URL('../..', import.meta.url))

const COMMAND_MS = 10 * 60_000

export class Installer {
  /** A git repository with the files of the checkout. */
  readonly clone: string
  readonly env: NodeJS.ProcessEnv
  readonly #folder: string

  /** Everything is written to `folder`. */
  constructor(folder: string, node: 'old' | 'current' = 'old') {
    this.#folder = folder
    this.clone = join(folder, 'clone')
    const systemPath = process.env.PATH!.split(delimiter).filter(folder => !folder.includes('node_modules'))
    const nodeFolder = node === 'old' ? join(folder, 'node-20', 'node_modules', '.bin') : dirname(process.execPath)
    this.env = {
      // The variables that `npm run` sets would point the installations at this checkout.
      ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !/^(npm_|NODE$|INIT_CWD$)/.test(name))),
      PATH: [nodeFolder, ...systemPath].join(delimiter),
      npm_config_prefer_offline: 'true',
      npm_config_audit: 'false',
    }
  }

  /** Installs Node 20 and creates the clone. */
  async prepare(): Promise<void> {
    const { clone } = this
    await this.install('node-20', 'node@20')
    assert.match((await this.run(this.#folder, 'node', '--version')).stdout, /^v20\./)
    const { stdout } = await this.run(CHECKOUT, 'git', 'ls-files', '-z', '--cached', '--others', '--exclude-standard')
    for (const file of stdout.split('\0').filter(file => file !== '' && existsSync(join(CHECKOUT, file))))
      await cp(join(CHECKOUT, file), join(clone, file), { verbatimSymlinks: true })
    await this.run(clone, 'git', 'init')
    await this.run(clone, 'git', 'add', '.')
    await this.run(clone, 'git', '-c', 'user.name=test', '-c', 'user.email=test@example.com', 'commit', '-qm', 'Test')
  }

  /** Resolves with the path of the archive. */
  async pack(): Promise<string> {
    await this.run(this.clone, 'npm', 'pack')
    return join(this.clone, (await readdir(this.clone)).find(name => name.endsWith('.tgz'))!)
  }

  /** Creates a project, runs `npm install` with `args` in it, and resolves with its path. */
  async install(name: string, ...args: string[]): Promise<string> {
    const project = join(this.#folder, name)
    await mkdir(project)
    await writeFile(join(project, 'package.json'), '{"private":true}')
    await this.run(project, 'npm', 'install', ...args)
    return project
  }

  run(cwd: string, command: string, ...args: string[]): Promise<{ stdout: string; stderr: string }> {
    return promisify(execFile)(command, args, { cwd, env: this.env, maxBuffer: 1e8, timeout: COMMAND_MS })
  }
}
