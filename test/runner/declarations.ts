/**
 * Within a group, test files get this module in place of `ava`. It records their tests and hooks.
 * A file that uses another part of AVA's interface, such as `test.only`, fails to load.
 */
import { pathToFileURL } from 'node:url'
import type { ExecutionContext } from 'ava'

type Kind = 'before' | 'serial' | 'concurrent' | 'after'
type Body = (t: ExecutionContext, ...args: unknown[]) => unknown

export type Task = { title: string; run(t: ExecutionContext): unknown }
export type Declarations = Record<Kind, Task[]>

let loading: Declarations | undefined

/** Loads a test file, and adds what it declares. If that fails halfway, the caller can still run its cleanup. */
export async function load(file: string, declarations: Declarations): Promise<void> {
  loading = declarations
  try {
    await import(pathToFileURL(file).href)
  } finally {
    loading = undefined
  }
}

function tasksOf(kind: Kind): Task[] {
  if (!loading) throw new Error('Tests and hooks must be declared while their file is loaded.')
  return loading[kind]
}

function test(kind: Kind) {
  return (title: string, body: Body, ...args: unknown[]) => {
    tasksOf(kind).push({ title, run: t => body(t, ...args) })
  }
}

function hook(kind: Kind) {
  return (body: Body) => {
    const tasks = tasksOf(kind)
    const run = (t: ExecutionContext) => {
      // Unlike a test, a hook needs no assertion.
      t.pass()
      return body(t)
    }
    tasks.push({ title: `${kind} hook ${tasks.length + 1}`, run })
  }
}

export default Object.assign(test('concurrent'), {
  serial: Object.assign(test('serial'), { before: hook('before') }),
  before: hook('before'),
  after: { always: hook('after') },
})
