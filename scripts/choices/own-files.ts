/**
 * The files for whose change CI runs a conditional suite, as paths or patterns of git. They are the suite's tests, and the
 * code that hardly any other suite reaches. The release check finds the faults that come from elsewhere.
 */
const KUBERNETES = ['operator', 'crds', 'test/kubernetes', 'scripts/kubernetes']

export const OWN_FILES: Record<string, string[]> = {
  // A regression is an input of the checks, and no part of them.
  'full-simulation': ['test/simulation', 'test/linearizability', ':!test/simulation/regressions'],
  jobs: ['test/jobs', 'server/services/backup', 'server/cluster/jobs', 'server/ports/objects'],
  changes: ['test/changes', 'server/services/streams', 'server/services/triggers', 'server/ports/nats'],
  'encrypted-tables': ['test/encryption', 'server/**/*crypt*', 'server/engine/store', 'server/migrations'],
  'several-regions': ['test/regions', 'server/services/global-tables', 'server/services/dynamodb/global-tables'],
  program: ['test/program', 'bin', 'server/main/cli', 'server/main/workers', 'server/telemetry/opentelemetry.ts'],
  tooling: [
    ...['test/scripts', 'test/runner', 'test/bench', 'test/campaigns/faults', 'test/campaigns/leaks'],
    ...['scripts/suites', 'scripts/release', 'scripts/release-check', 'bench', 'server/tools/bench'],
    ...['bin/kubectl-tavola', 'scripts/cache.ts', 'scripts/go-program.ts', 'scripts/debian-tools'],
  ],
  clients: [
    ...['test/clients', 'test/package', 'server/gateway/signing', 'docs/examples'],
    ...['package.json', 'bin', 'testing', 'scripts/build-*', 'scripts/vendor-packages.ts'],
  ],
  transfer: ['test/transfer', 'server/tools/transfer', 'server/main/cli/transfer', 'server/data/item-files', 'testing'],
  console: ['test/console', 'console', 'server/gateway/http/console*'],
  operator: ['test/operator', ...KUBERNETES],
  chart: ['test/chart', 'helm', 'Dockerfile', 'bin/kubectl-tavola', ...KUBERNETES],
}
