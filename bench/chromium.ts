/** Drives one page of Chromium. Playwright would record every request, which slows a page that sends thousands. */
import { once } from 'node:events'
import type { Readable, Writable } from 'node:stream'
import { launch } from '../scripts/process.ts'
import { drop, makeFolder } from './process.ts'

const FLAGS = [
  '--headless',
  '--no-sandbox',
  '--no-first-run',
  '--disable-gpu',
  '--disable-background-networking',
  '--disable-component-update',
  '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1',
  '--remote-debugging-pipe',
]
const FIND_MS = 3_600_000

type Result = { targetId: string; sessionId: string; result: { objectId: string }; exceptionDetails?: object }

/** The variable CHROMIUM names a browser that is not `chromium` on the PATH. It ends when its pipe is closed. */
export async function openPage(url: string) {
  const profile = await makeFolder()
  const { child: browser } = launch([process.env.CHROMIUM || 'chromium', ...FLAGS, `--user-data-dir=${profile}`], {
    endsItself: true,
    stdio: ['ignore', 'ignore', 'ignore', 'pipe', 'pipe'],
  })
  const [commands, answers] = [browser.stdio[3] as Writable, browser.stdio[4] as Readable]
  const calls: PromiseWithResolvers<Result>[] = []
  const loaded = Promise.withResolvers<void>()
  let unread = ''
  answers.setEncoding('utf8').on('data', text => {
    const messages = (unread + text).split('\0')
    unread = messages.pop()!
    for (const { id, method, result, error } of messages.map(message => JSON.parse(message))) {
      const failure = error ?? result?.exceptionDetails
      if (method === 'Page.loadEventFired') loaded.resolve()
      else if (failure) calls[id]?.reject(new Error(JSON.stringify(failure)))
      else calls[id]?.resolve(result)
    }
  })
  function send(method: string, params: object, sessionId?: string): Promise<Result> {
    const id = calls.push(Promise.withResolvers()) - 1
    commands.write(`${JSON.stringify({ id, method, params, sessionId })}\0`)
    return calls[id]!.promise
  }

  const { targetId } = await send('Target.createTarget', { url: 'about:blank' })
  const { sessionId } = await send('Target.attachToTarget', { targetId, flatten: true })
  await send('Page.enable', {}, sessionId)
  await send('Page.navigate', { url }, sessionId)
  await loaded.promise

  /** Waits for an element, and fails if the page shows an error. The loop runs in the page, which is cheaper. */
  async function find(selector: string, text = ''): Promise<string> {
    const expression = `(async () => {
      for (const began = Date.now(); Date.now() - began < ${FIND_MS}; await new Promise(resolve => setTimeout(resolve, 20))) {
        const [alert, found] = ['[role=alert]', ${JSON.stringify(selector)}].map(s => document.querySelector(s))
        if (alert) throw alert.textContent
        if (found?.textContent.includes(${JSON.stringify(text)})) return found
      }
      throw ${JSON.stringify(`${selector} did not appear`)}
    })()`
    return (await send('Runtime.evaluate', { expression, awaitPromise: true }, sessionId)).result.objectId
  }
  return {
    find,
    async click(selector: string): Promise<void> {
      const functionDeclaration = 'function () { this.click() }'
      await send('Runtime.callFunctionOn', { objectId: await find(selector), functionDeclaration }, sessionId)
    },
    async chooseFile(selector: string, path: string): Promise<void> {
      await send('DOM.setFileInputFiles', { objectId: await find(selector), files: [path] }, sessionId)
    },
    async close(): Promise<void> {
      commands.end()
      await once(browser, 'exit')
      await drop(profile)
    },
  }
}
