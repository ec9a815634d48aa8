/** A file system image that can be filled, or lose its unsynced data as in a power cut. */
import { execFileSync, spawnSync } from 'node:child_process'
import { mkdirSync, rmSync, truncateSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { waitForSuccess } from '../../../scripts/harness/wait.ts'

const FILL = '.fill'
/** The long commit interval ensures that only synced data reaches the image. */
const COMMIT_SECONDS = 600
/** Calls EXT4_IOC_SHUTDOWN with the flag that skips writing the journal. */
const SHUTDOWN = 'open(F, "<", $ARGV[0]) or die $!; my $flag = pack("I", 2); ioctl(F, 0x8004587D, $flag) or die $!'
const BUSY_MS = 30_000

export class Disk {
  readonly folder: string
  readonly #image: string

  /** Creates the image and mounts it at `folder`. It must run in the sandbox. */
  static make(image: string, folder: string, megabytes: number): Disk {
    writeFileSync(image, '')
    truncateSync(image, megabytes * 1024 * 1024)
    execFileSync('mkfs.ext4', ['-q', '-m', '0', image])
    const disk = new Disk(image, folder)
    disk.mount()
    return disk
  }

  private constructor(image: string, folder: string) {
    this.#image = image
    this.folder = folder
  }

  /** Fills the disk completely. */
  fill(): void {
    const file = join(this.folder, FILL)
    // Large blocks come first, and small ones fill the rest.
    for (const size of ['1M', '4k'])
      spawnSync('dd', ['if=/dev/zero', `of=${file}`, `bs=${size}`, 'oflag=append', 'conv=notrunc'])
  }

  free(): void {
    rmSync(join(this.folder, FILL))
  }

  /** Stops all writes and discards unsynced data. */
  powerOff(): void {
    const file = join(this.folder, '.power')
    writeFileSync(file, '')
    execFileSync('perl', ['-e', SHUTDOWN, file])
  }

  /** Unmounts the disk as soon as no file is open. */
  async unmount(): Promise<void> {
    const unmount = () => execFileSync('umount', [this.folder], { stdio: 'pipe' })
    await waitForSuccess(`${this.folder} is unmounted`, unmount, { limitMs: BUSY_MS, pauseMs: 50 })
  }

  mount(): void {
    mkdirSync(this.folder, { recursive: true })
    execFileSync('mount', ['-o', `loop,commit=${COMMIT_SECONDS}`, this.#image, this.folder])
  }
}
