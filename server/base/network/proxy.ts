/**
 * Decides which requests use the proxy of `HTTP_PROXY` and `HTTPS_PROXY`. Calls inside the installation never do. Calls
 * to other services do only with `NODE_USE_ENV_PROXY=1`, because some platforms put the variables into every pod.
 */
import type { Agent } from 'node:http'
import type { AgentOptions } from 'node:https'
import type { SecureContext } from 'node:tls'

const PROXY_VARIABLES = ['http_proxy', 'HTTP_PROXY', 'https_proxy', 'HTTPS_PROXY']

/**
 * A proxy cannot reach these hosts, or would reach its own machine instead. Only node:http understands ranges, so
 * important addresses are also listed singly.
 */
const INTERNAL_HOSTS = [
  // A name with a final dot is the same host, but Node and the SDKs compare the text.
  ...['.svc', '.cluster.local', 'localhost', 'metadata.google.internal'].flatMap(name => [name, `${name}.`]),
  ...['127.0.0.1', '127.0.0.0-127.255.255.255', '::1', '[::1]'],
  // Clouds hand out credentials at these addresses.
  ...['169.254.169.254', '169.254.0.0-169.254.255.255', 'fd00:ec2::254', 'fd00:ec2::23'],
]

/** These are the pool settings of Node's global agents and, below, of the AWS SDK's agents. */
const NODE_POOL: AgentOptions = { keepAlive: true, scheduling: 'lifo', timeout: 5000 }
const SDK_POOL: AgentOptions = { keepAlive: true, maxSockets: 50 }

const directAgents = new Map<string, Agent>()

/** Adds the internal hosts to `NO_PROXY`, where libraries, threads and child processes find them. Call it at the start. */
export function exemptInternalHosts(): void {
  const { env } = process
  if (!PROXY_VARIABLES.some(name => env[name])) return
  const { no_proxy: lower, NO_PROXY: upper } = env
  env.no_proxy = withInternalHosts(lower || upper)
  env.NO_PROXY = withInternalHosts(upper || lower)
  if (!usesProxy()) return
  // Node has already created its global agents with the earlier list of hosts, so they are replaced. The AWS SDK uses a
  // global agent to ask for an instance's credentials.
  for (const protocol of ['http:', 'https:']) moduleOf(protocol).globalAgent = outsideAgent(protocol, NODE_POOL)
}

function withInternalHosts(list = ''): string {
  const hosts = list.split(',').flatMap(host => host.trim() || [])
  return hosts.includes('*') ? '*' : [...new Set([...hosts, ...INTERNAL_HOSTS])].join()
}

/** Node's flag means the same as its variable, and its last use overrides the variable. */
export function usesProxy(env = process.env): boolean {
  const flags = [...(env.NODE_OPTIONS ?? '').split(/[\s"]+/), ...process.execArgv]
  const last = flags.findLast(flag => /^--(no[-_])?use[-_]env[-_]proxy(=|$)/.test(flag))
  return last === undefined ? env.NODE_USE_ENV_PROXY === '1' : !last.startsWith('--no')
}

/** Returns a shared agent that never uses a proxy. Node's global agents do if `NODE_USE_ENV_PROXY` is set. */
export function directAgent(url: string): Agent {
  const protocol = /^https:/i.test(url) ? 'https:' : 'http:'
  if (!directAgents.has(protocol)) directAgents.set(protocol, new (moduleOf(protocol).Agent)(NODE_POOL))
  return directAgents.get(protocol)!
}

/** Returns a new agent for another service. Only `timeout` ends the wait for a proxy that does not open its tunnel. */
export function outsideAgent(url: string, options: AgentOptions): Agent {
  return new (moduleOf(url).Agent)({ ...options, ...(usesProxy() && { proxyEnv: process.env }) })
}

/**
 * Returns the agents for the request handler of an AWS client, which its calls to STS share. The SDK gets finished
 * agents, because with mere options it would send large uploads past the proxy.
 */
export function sdkAgents(timeout: number, secureContext?: SecureContext): { httpAgent?: Agent; httpsAgent?: Agent } {
  if (!usesProxy()) return secureContext ? { httpsAgent: outsideAgent('https:', { ...SDK_POOL, secureContext }) } : {}
  const options = { ...SDK_POOL, timeout }
  return {
    httpAgent: outsideAgent('http:', options),
    httpsAgent: outsideAgent('https:', { ...options, secureContext }),
  }
}

/** Static imports of these modules would delay every start of the process. */
function moduleOf(url: string): { Agent: typeof Agent; globalAgent: Agent } {
  return process.getBuiltinModule(/^https:/i.test(url) ? 'node:https' : 'node:http')
}
