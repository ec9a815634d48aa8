/** A region of global tables: a cluster of its own with a release, and a network link to one other region. */
import { once } from 'node:events'
import { mkdir, writeFile } from 'node:fs/promises'
import { connect, createServer, type Server, type Socket } from 'node:net'
import { join } from 'node:path'
import { DynamoDB } from '@aws-sdk/client-dynamodb'
import { stringify } from 'yaml'
import { startKubernetes } from '../kubernetes/kubernetes.ts'
import { join as splice } from '../kubernetes/network/services.ts'
import { ALLOW_ALL, Installation, NAMESPACE, SMALL } from './installation.ts'

/** The namespace of the application. It has the same name in every region, and therefore the same account. */
export const TEAM = 'shop'

const PAIR_KEY = { accessKeyId: 'pair', secretAccessKey: 'the-secret-of-the-pair' }
const PORT = 8443
/** No route leaves a test cluster, so a pod passes connections to a socket file, which the test serves. */
const RELAY = `
  const net = require('node:net')
  net.createServer(near => {
    const far = net.connect('/link/socket')
    for (const [from, to] of [[near, far], [far, near]]) from.on('error', () => {}).on('close', () => to.destroy()).pipe(to)
  }).listen(${PORT})`

/** Returns the name under which the other region calls this one. */
const hostOf = (region: string) => `${region}.outside.svc`

export class Region {
  readonly name: string
  readonly #folder: string
  readonly #sockets = new Set<Socket>()
  #link: Server | undefined
  #isCut = false
  tavola!: Installation
  /** A client with the key of the application. */
  db!: DynamoDB

  constructor(name: string, folder: string) {
    this.name = name
    this.#folder = join(folder, name)
  }

  async start(): Promise<void> {
    await mkdir(this.#folder)
    const files = { '/node': process.execPath, '/link': this.#folder }
    const relay = { entrypoint: ['/node', '-e', RELAY], files, tools: true }
    this.tavola = new Installation(await startKubernetes({ images: { relay } }))
    for (const name of [TEAM, 'outside']) await this.kubectl(`create namespace ${name}`)
    await this.tavola.helm([...SMALL, `region=${this.name}`, `https.extraNames={${hostOf(this.name)}}`])
    await this.tavola.rolledOut()
    await this.tavola.apply('AccessKey', `${TEAM}/app`, { policy: ALLOW_ALL })
    await this.tavola.condition('AccessKey', `${TEAM}/app`)
    const config = await this.tavola.clientConfig(await this.tavola.key('app', TEAM))
    this.db = new DynamoDB({ ...config, region: this.name })
  }

  /** Lets the pods of this region reach the HTTPS port of the other one. */
  async link(other: Region): Promise<void> {
    const { hostname, port } = new URL((await other.tavola.https()).endpoint)
    this.#link = createServer(socket => {
      if (this.#isCut) return socket.destroy()
      this.#sockets.add(socket)
      socket.on('close', () => this.#sockets.delete(socket))
      splice(socket, connect(Number(port), hostname))
    }).listen(join(this.#folder, 'socket'))
    await once(this.#link, 'listening')
    await this.kubectl(`run ${other.name} -n outside --image=relay --port=${PORT} --expose`)
    await this.tavola.kubernetes.ready('outside', '', 1)
  }

  /** Cuts or repairs the link from this region to the other one. */
  setCut(isCut: boolean): void {
    this.#isCut = isCut
    if (isCut) for (const socket of this.#sockets) socket.destroy()
  }

  /** Makes the other region a peer, with the steps of docs/operate/kubernetes.md. */
  async addPeer(other: Region): Promise<void> {
    const ca = `${other.name}.crt`
    const peers = [{ region: other.name, endpoint: `https://${hostOf(other.name)}:${PORT}`, ...PAIR_KEY, ca }]
    const [peersFile, caFile] = [join(this.#folder, 'peers.yaml'), join(this.#folder, ca)]
    await writeFile(peersFile, stringify({ peers }))
    await writeFile(caFile, (await other.tavola.https()).ca)
    const sources = [peersFile, caFile].map(file => `--from-file=${file}`)
    await this.kubectl(`create secret generic tavola-peers -n ${NAMESPACE}`, ...sources)
    await this.tavola.helm(['globalTables.existingSecret=tavola-peers'], ['--reset-then-reuse-values'])
    await this.tavola.rolledOut()
  }

  async kubectl(line: string, ...more: string[]): Promise<string> {
    return (await this.tavola.kubernetes.kubectl([...line.split(' '), ...more])).stdout
  }

  async stop(): Promise<void> {
    this.db?.destroy()
    this.setCut(true)
    this.#link?.close()
    await this.tavola?.kubernetes.stop()
  }
}
