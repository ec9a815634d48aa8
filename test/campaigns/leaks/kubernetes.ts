/** Serves the fake Kubernetes API of the unit tests, so that a real operator process can run beside a local cluster. */
import { once } from 'node:events'
import { writeFile } from 'node:fs/promises'
import { createServer, type Server } from 'node:https'
import type { AddressInfo } from 'node:net'
import { type Tls, tlsOptions } from '../../../server/cluster/rpc/tls.ts'
import { kubeconfigOf } from '../../kubernetes/control-plane.ts'
import type { ApiServer } from '../../unit/operator/apiserver.ts'
import { serve } from '../../unit/operator/transport.ts'

/** Listens on the loopback address, and writes the file `kubeconfig`. */
export async function serveKubernetes(api: ApiServer, tls: Tls, kubeconfig: string): Promise<Server> {
  const server = createServer(tlsOptions(tls), (request, response) => serve(api, request, response))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}`
  await writeFile(kubeconfig, kubeconfigOf({ url, token: 'any', ca: String(tls.ca) }))
  return server
}
