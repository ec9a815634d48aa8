// The monitoring port of NATS has no login, and shows the names of accounts and tables. This serves it with mutual TLS.
import { readFileSync } from 'node:fs'
import { get } from 'node:http'
import { createServer } from 'node:https'
import { pipeline } from 'node:stream'

// The kubelet has no certificate. It gets the status of its probes, and no text.
const PROBES = ['/healthz', '/healthz?js-enabled-only=true', '/healthz?js-server-only=true']

const read = name => readFileSync(`/tls/${name}`, 'utf8')
const certificates = () => ({ ca: read('ca.crt'), cert: read('tls.crt'), key: read('tls.key') })
const server = createServer({ ...certificates(), requestCert: true, rejectUnauthorized: false }, (request, response) => {
  const { authorized } = request.socket
  if (!authorized && !PROBES.includes(request.url)) return response.writeHead(403).end()
  const options = { host: '127.0.0.1', port: 8222, path: request.url, agent: false, signal: AbortSignal.timeout(30_000) }
  get(options, answer => {
    response.writeHead(answer.statusCode, authorized ? answer.headers : {})
    if (authorized) return pipeline(answer, response, () => {})
    answer.resume()
    response.end()
  }).on('error', () => (response.headersSent ? response.destroy() : response.writeHead(502).end()))
})
server.listen(8223)

// NATS reads renewed certificates only on SIGHUP.
let loaded
setInterval(() => {
  try {
    const current = certificates()
    if (current.ca + current.cert === loaded) return
    server.setSecureContext(current)
    process.kill(Number.parseInt(readFileSync('/run/nats/pid', 'utf8'), 10), 'SIGHUP')
    loaded = current.ca + current.cert
  } catch (error) {
    console.error(`cannot reload the certificates; retrying: ${error.message}`)
  }
}, 30_000)
process.on('SIGTERM', () => process.exit())
