/** Runs the tasks that load a file's pages. It reads each page once, and skips those that were read lately. */
import type { Disk } from '../../disk-threads.ts'
import type { SlowReads } from '../slow-reads.ts'
import { isInner } from './btree-page.ts'
import { innerPages } from './inner-pages.ts'
import { MAX_RUN, type ReadPriority } from './page-reader.ts'
import type { LoadedPages, Task } from './trees.ts'

/** The kinds of fingerprints of a page. */
const [LOADED, RESIZED] = [0, 0x5bd1e995]

export type FilePagesDeps = {
  path: string
  disk: Disk
  slowReads: SlowReads
  /** This differs for every opening of a file in this process. */
  opening: number
  /** Is called before a task continues, and returns whether it may. */
  resume(): boolean
  /** Is called when a read has ended. */
  answered(): void
}

export class FilePages implements LoadedPages {
  readonly #deps: FilePagesDeps
  readonly #loading = new Map<number, Promise<void>>()

  constructor(deps: FilePagesDeps) {
    this.#deps = deps
  }

  /** Resolves when the tasks have finished, or returns undefined if they did at once. It never rejects. */
  run(tasks: Task[], priority: ReadPriority): Promise<unknown> | undefined {
    innerPages.expire()
    return all(tasks.map(task => this.#continue(task, priority)))
  }

  #continue(task: Task, priority: ReadPriority): Promise<unknown> | undefined {
    try {
      while (this.#deps.resume()) {
        const { done, value } = task.next()
        if (done) break
        const wait =
          typeof value[0] === 'number' ? this.#load(value as number[], priority) : this.run(value as Task[], priority)
        if (wait) return wait.then(() => this.#continue(task, priority))
      }
    } catch {
      // A page was being rewritten or is damaged. The statement that follows reads what it needs, and reports damage.
    }
    return undefined
  }

  peek(page: number): Buffer | undefined {
    const { disk, path, slowReads } = this.#deps
    const kept = innerPages.pages.get(this.#keyOf(page))
    if (kept) return kept
    const start = performance.now()
    const content = disk.peekPage(path, page)
    slowReads.observe(performance.now() - start)
    if (content && isInner(content)) innerPages.add(this.#keyOf(page), content)
    return content
  }

  depthOf(root: number): number | undefined {
    return innerPages.depths.get(this.#keyOf(root))
  }

  noteDepth(root: number, depth: number): void {
    innerPages.depths.set(this.#keyOf(root), depth)
  }

  #keyOf(page: number): number {
    return this.#deps.opening * 2 ** 32 + page
  }

  noteResize(page: number): boolean {
    const { recent } = this.#deps.disk
    const fingerprint = this.#fingerprint(page, RESIZED)
    const isRepeated = recent.ageOf(fingerprint) !== undefined
    recent.add(fingerprint)
    return isRepeated
  }

  #load(pages: number[], priority: ReadPriority): Promise<unknown> | undefined {
    const { recent } = this.#deps.disk
    const waits: (Promise<void> | undefined)[] = []
    const missing: number[] = []
    for (const page of pages) {
      const age = recent.ageOf(this.#fingerprint(page, LOADED))
      if (age === 'new') continue
      const loading = this.#loading.get(page)
      // Reading an old page again tells the system that it is in use. No one needs to wait for that.
      if (age === 'old') void (loading ?? this.#read(page, 1, 'requests'))
      else if (loading) waits.push(loading)
      else if (!missing.includes(page)) missing.push(page)
    }
    missing.sort((a, b) => a - b)
    for (let at = 0, count = 1; at < missing.length; at += count) {
      const first = missing[at]!
      for (count = 1; count < MAX_RUN && missing[at + count] === first + count; ) count += 1
      waits.push(this.#read(first, count, priority))
    }
    return all(waits)
  }

  #read(first: number, count: number, priority: ReadPriority): Promise<void> {
    const { disk, path, slowReads, answered } = this.#deps
    const reading = disk.loadPages(path, first, count, priority).then(ms => {
      for (let page = first; page < first + count; page++) {
        this.#loading.delete(page)
        disk.recent.add(this.#fingerprint(page, LOADED))
      }
      slowReads.observeThread(ms)
      answered()
    })
    // A request does not share the read of a scan, which may wait in a longer queue.
    if (priority === 'requests' || priority === 'writes')
      for (let page = first; page < first + count; page++) this.#loading.set(page, reading)
    return reading
  }

  #fingerprint(page: number, kind: number): number {
    const mixed = Math.imul(page + Math.imul(this.#deps.opening, 0x632be5ab) + kind, 0x9e3779b1)
    return Math.imul(mixed ^ (mixed >>> 15), 0x85ebca6b) ^ (mixed >>> 13)
  }
}

export function all(waits: (Promise<unknown> | undefined)[]): Promise<unknown> | undefined {
  if (waits.length === 1) return waits[0]
  const pending = waits.filter(wait => wait !== undefined)
  return pending.length > 1 ? Promise.all(pending) : pending[0]
}
