/** The parts of the greeting that suggest a first request. They never show a key of the credentials file. */

import { authMode } from '../../gateway/access/auth-mode.ts'
import { CONSOLE_PATH, type ConsoleOptions } from '../../gateway/http/console.ts'
import type { AccessSettings } from '../api/open-auth.ts'

export function firstRequest(endpoint: string, settings: AccessSettings & { region: string }): string {
  const { credentials, httpsClientCa, region } = settings
  if (httpsClientCa !== undefined) return `Clients need a certificate from the authority in ${httpsClientCa}.`
  const command = `aws dynamodb list-tables --endpoint-url ${endpoint} --region ${region}`
  const trust = endpoint.startsWith('https:')
    ? '\n\nAdd --ca-bundle if a private authority signed the certificate.'
    : ''
  if (authMode(settings) !== 'required')
    return `Try:\n\n  AWS_ACCESS_KEY_ID=local AWS_SECRET_ACCESS_KEY=local ${command}${trust}`
  const source = credentials ?? "an AccessKey's Secret"
  return `Export AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY with a key from ${source}, then try:\n\n  ${command}${trust}`
}

/** Returns the line of the greeting that links to the console, or nothing if the console is off. */
export function consoleGreeting(endpoint: string, options: ConsoleOptions & { httpsCert?: string }): string {
  const url = new URL(CONSOLE_PATH, endpoint)
  if (options.consolePort !== undefined) {
    if (options.httpsCert) url.protocol = 'https:'
    url.port = String(options.consolePort)
  } else if (options.console !== 'on') return ''
  return `\nOr open the web console: ${url}\n`
}
