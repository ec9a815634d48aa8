/** Metrics, the cluster's status, identities and the audit log. The pages are loaded at their first request. */
import { ADMIN_PAGES } from '../../gateway/protocols/pages.ts'
import { api, type Server, type StartedService } from '../../gateway/service.ts'

export function admin(server: Server, { metricsTokenFile }: { metricsTokenFile?: string }): StartedService {
  const operations = async () => (await import('./pages.ts')).adminPages(server, metricsTokenFile)
  return { apis: [api({ protocol: ADMIN_PAGES, operations, callOf: context => context })] }
}
