/** The part of the greeting that suggests a first request. It never shows a key of the credentials file. */
import { type AccessSettings, authMode } from '../api/access.ts'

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
