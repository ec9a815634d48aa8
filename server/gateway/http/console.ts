/** Decides which requests belong to the web console. Its files are loaded with the first such request. */
import { type HttpRequest, isGetOrHead, type Reply } from './message.ts'

/** With `consolePort`, the console is served on that port only, whatever `console` says. */
export type ConsoleOptions = { console?: 'on' | 'off'; consolePort?: number }

export const CONSOLE_PATH = '/console/'

const REDIRECT: Reply = { status: 302, type: 'text/plain', body: '', headers: ['Location', CONSOLE_PATH] }

/** Returns undefined if the request is not for the console. */
export function consoleReply(
  request: HttpRequest,
  path: string,
  options: ConsoleOptions,
): Reply | Promise<Reply> | undefined {
  const hasOwnPort = options.consolePort !== undefined
  const isServed = hasOwnPort ? request.socket.localPort === options.consolePort : options.console === 'on'
  if (!isServed || !isGetOrHead(request)) return undefined
  // On the API port, health checks ask for `/` too, so only a browser is redirected.
  const isVisitor = hasOwnPort || request.headers['sec-fetch-dest'] === 'document'
  if (path === '/console' || (path === '/' && isVisitor)) return REDIRECT
  if (!path.startsWith(CONSOLE_PATH)) return undefined
  return import('./console-files.ts').then(({ fileReply }) => fileReply(request, path.slice(CONSOLE_PATH.length)))
}
