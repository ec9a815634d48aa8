/** A disk image whose reads can be throttled and whose file system can be frozen. No other device is affected. */
import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, rmdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { launch } from '../../../scripts/process.ts'
import { Disk } from '../faults/disk.ts'

const CONTROLLER = '/sys/fs/cgroup/blkio'

export const isSupported = process.getuid?.() === 0 && existsSync(CONTROLLER)

export class SlowDevice {
  readonly folder: string
  readonly #disk: Disk
  readonly #group = join(CONTROLLER, `tavola-slow-disk-${process.pid}`)
  #thawed: Promise<unknown> | undefined

  constructor(parent: string) {
    this.folder = join(parent, 'disk')
    this.#disk = Disk.make(join(parent, 'image'), this.folder, 2048)
  }

  /** Limits the reads of one process from this device. */
  throttle(pid: number, readsPerSecond: number): void {
    mkdirSync(this.#group, { recursive: true })
    writeFileSync(join(this.#group, 'blkio.throttle.read_iops_device'), `${this.#number()} ${readsPerSecond}`)
    writeFileSync(join(this.#group, 'cgroup.procs'), String(pid))
  }

  /** A separate process freezes and thaws, so the disk is thawed even if the campaign is killed. */
  async freeze(seconds: number): Promise<void> {
    const script = 'mountpoint -q "$0" && fsfreeze -f "$0" && { sleep "$1"; fsfreeze -u "$0"; }'
    const { exit } = launch(['sh', '-c', script, this.folder, String(seconds)], {
      detached: true,
      endsItself: true,
      stdio: 'ignore',
    })
    this.#thawed = exit
    if ((await exit).code !== 0) throw new Error(`${this.folder} could not be frozen and thawed`)
  }

  /** Removes the disk's pages from the system's cache. */
  async remount(): Promise<void> {
    await this.remove()
    this.#disk.mount()
  }

  /** Call this when the throttled process has ended. */
  async remove(): Promise<void> {
    await this.#thawed
    if (existsSync(this.#group)) rmdirSync(this.#group)
    await this.#disk.unmount()
  }

  /** It fails unless the image is mounted. */
  #number(): string {
    return execFileSync('findmnt', ['-no', 'MAJ:MIN', '--mountpoint', this.folder], { encoding: 'utf8' }).trim()
  }
}
