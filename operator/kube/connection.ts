/** Connects the library to the Kubernetes API of the pod or of a kubeconfig. */
import { existsSync, readFileSync } from 'node:fs'
import {
  type DispatcherOptions,
  IsomorphicFetchHttpLibrary,
  KubeConfig,
  type PromiseHttpLibrary,
  type RequestContext,
  Watch,
} from '@kubernetes/client-node'
import { kubeErrorOf } from './errors.ts'

const NAMESPACE_FILE = '/var/run/secrets/kubernetes.io/serviceaccount/namespace'
const TIMEOUT_MS = 30_000

/** Tests replace `send` and `watch` to inject faults and count requests. */
export type Connection = PromiseHttpLibrary &
  Pick<Watch, 'watch'> & {
    /** The URL of the API. */
    server: string
  }

export type ConnectionOptions = {
  /** This gets the `Date` header of each response to `send`, including refusals. */
  onDate?: (date: string | undefined) => void
  /** Returns the signal that ends a request, because the library gives requests no deadline. */
  deadline?: () => AbortSignal
}

/** The library makes a new pool of sockets for every request, which would cost a TLS handshake each time. */
class PooledConfig extends KubeConfig {
  pool: ReturnType<RequestContext['getDispatcher']>

  override async applySecurityAuthentication(request: RequestContext): Promise<void> {
    await super.applySecurityAuthentication(request)
    this.pool ??= request.getDispatcher()
    if (this.pool) request.setDispatcher(this.pool)
  }

  /** Without settings for TLS, the library would take the process's pool, which follows HTTPS_PROXY. */
  override createDispatcherOptions(...args: Parameters<KubeConfig['createDispatcherOptions']>): DispatcherOptions {
    const options = super.createDispatcherOptions(...args)
    return options.type === 'none' ? { type: 'agent', connect: {} } : options
  }
}

/** Without `kubeconfig`, searches as kubectl does. Errors: the configuration is missing or unreadable. */
export async function connect(kubeconfig?: string, options: ConnectionOptions = {}): Promise<Connection> {
  const { onDate, deadline = () => AbortSignal.timeout(TIMEOUT_MS) } = options
  const config = load(kubeconfig)
  const cluster = config.getCurrentCluster()
  if (!cluster) throw new Error('there is no cluster in the kubeconfig')
  // This reads the files that the configuration names, so that a missing one fails the start.
  await config.applyToHTTPSOptions({})
  const server = cluster.server.replace(/\/+$/, '')
  // The library appends the path of a watch to this URL.
  Object.assign(cluster, { server })
  const [http, watches] = [new IsomorphicFetchHttpLibrary(), new Watch(config)]
  return {
    server,
    watch: (...args) => watches.watch(...args),
    async send(request) {
      await config.applySecurityAuthentication(request)
      request.setHeaderParam('User-Agent', 'tavola-operator')
      request.setSignal(deadline())
      try {
        const response = await http.send(request).toPromise()
        onDate?.(response.headers.date)
        return response
      } catch (error) {
        // With HTTP/2, later requests would use the same socket, although its server may be dead.
        if (config.pool === request.getDispatcher()) config.pool = undefined
        throw kubeErrorOf(error)
      }
    },
  }
}

/** Returns the namespace of this pod, or of the kubeconfig's context. */
export function ownNamespace(kubeconfig: string | undefined): string {
  if (kubeconfig === undefined && existsSync(NAMESPACE_FILE)) return readFileSync(NAMESPACE_FILE, 'utf8').trim()
  const config = load(kubeconfig)
  return config.getContextObject(config.getCurrentContext())?.namespace ?? 'default'
}

function load(kubeconfig: string | undefined): PooledConfig {
  const config = new PooledConfig()
  if (kubeconfig === undefined) config.loadFromDefault()
  else config.loadFromFile(kubeconfig)
  return config
}
