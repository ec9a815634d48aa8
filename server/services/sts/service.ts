/** STS issues temporary credentials. Its code is loaded at its first request. */
import { awsQuery } from '../../gateway/protocols/query.ts'
import { api, type Server, type StartedService } from '../../gateway/service.ts'

export type StsOptions = { oidcUrl?: string; oidcCa?: string; oidcTokenFile?: string; oidcAudience?: string }

const STS_QUERY = awsQuery(
  'sts',
  'https://sts.amazonaws.com/doc/2011-06-15/',
  'Could not find the operation. Tavola supports GetCallerIdentity, GetSessionToken, AssumeRole, AssumeRoleWithWebIdentity.',
)

export function sts(server: Server, options: StsOptions): StartedService {
  const { oidcUrl: url, oidcCa: caFile, oidcTokenFile: tokenFile, oidcAudience: audience = 'tavola' } = options
  async function operations() {
    const [{ stsOperations }, { access }] = await Promise.all([import('./operations.ts'), server.auth.load()])
    const source = url ? { url, caFile, tokenFile, audience } : undefined
    const load = async () => new (await import('./web-identity.ts')).WebIdentityVerifier(server, source)
    let verifier: ReturnType<typeof load> | undefined
    return stsOperations(access, async token => (await (verifier ??= load())).verify(token))
  }
  return { apis: [api({ protocol: STS_QUERY, operations, callOf: ({ caller }) => caller! })] }
}
