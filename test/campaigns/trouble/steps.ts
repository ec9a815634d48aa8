/** What an administrator does to the installation, as the manual describes it, and what happens to it by accident. */
import { randomBytes, X509Certificate } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { waitFor } from '../../../scripts/harness/wait.ts'
import { type Installation, SLOWLY } from '../../kubelet/installation.ts'
import { commandsOf } from '../../kubelet/terminal.ts'
import type { Team } from './team.ts'

export type Scene = { tavola: Installation; teams: Team[] }

/** A planned step may fail no request and crash no container. The campaign waits for a healthy status after `play`. */
export type Step = { isPlanned: boolean; play(scene: Scene): Promise<unknown> }

const planned = (play: Step['play']): Step => ({ isPlanned: true, play })
const accident = (play: Step['play']): Step => ({ isPlanned: false, play })

/** The servers read their certificates and keys again within this time. */
const RELOAD_MS = 30_000
const SERVED_CERTIFICATE = `
import { connect } from 'node:tls'
const socket = connect({ host: 'tavola.tavola.svc', port: 8443 }, () => {
  console.log(socket.getPeerCertificate().fingerprint256)
  socket.end()
})`

export const UPGRADE = planned(({ tavola }) => tavola.upgrade())

/**
 * These steps are never repeated. Most restart pods. The splits are among them, because a table with a stream never merges
 * its partitions, and each partition needs memory and descriptors.
 */
const DISRUPTIONS: Record<string, Step> = {
  'more-nats': planned(addNatsServers),
  'drain-1': planned(({ tavola }) => drain(tavola, 'node1')),
  'drain-2': planned(({ tavola }) => drain(tavola, 'node2')),
  'drain-3': planned(({ tavola }) => drain(tavola, 'node3')),
  'dead-node': accident(killBusiestNode),
  'storage-volume': accident(({ tavola }) => deleteVolumeOf(tavola, 'default-pool-1')),
  'nats-volume': accident(({ tavola }) => deleteVolumeOf(tavola, 'tavola-nats-2')),
  'split-1': planned(split),
  'split-2': planned(split),
  'fewer-nats': planned(removeNatsServers),
}

/** These steps leave the existing pods running, and the tables as they were. */
export const ROUTINE: Record<string, Step> = {
  'temporary-table': planned(({ tavola, teams }) => Promise.all(teams.map(team => splitAndDelete(tavola, team)))),
  certificates: planned(renewCertificates),
  pool: planned(growAndShrink),
  'encryption-key': planned(rotateEncryptionKey),
}

export const STEPS: Record<string, Step> = { ...DISRUPTIONS, ...ROUTINE }

/** Returns the names of the steps of a whole run. The seed chooses the node that is drained. */
export function eachKindOnce(seed: number): string[] {
  const drain = `drain-${(seed % 3) + 1}`
  return Object.keys(STEPS).filter(name => (name.startsWith('drain-') ? name === drain : name !== 'split-2'))
}

/** The load is too light to move logs, so new tables are created until the added servers have the log of one. */
async function addNatsServers({ tavola, teams }: Scene): Promise<void> {
  await tavola.upgrade('nats.serversPerZone=2')
  const hasLogs = async () => {
    await Promise.all(teams.map(team => splitAndDelete(tavola, team)))
    const url = 'http://127.0.0.1:8222/jsz?streams=true'
    return (await tavola.kubectl(`exec tavola-nats-set2-0 -- wget -q -O - '${url}'`)).includes('-log-r3s2-')
  }
  await waitFor('the added servers store logs', hasLogs, Boolean, SLOWLY)
}

async function removeNatsServers({ tavola }: Scene): Promise<void> {
  const refusal = await tavola.upgrade('nats.serversPerZone=1').then(() => 'no refusal', String)
  if (!refusal.includes('still in use')) throw new Error(`Helm should refuse to stop members of NATS: ${refusal}`)
  await tavola.terminal.run(commandsOf('docs/reference/nats.md', 'kubectl tavola remove-nats'))
  await tavola.upgrade('nats.serversPerZone=1')
}

async function drain(tavola: Installation, node: string): Promise<void> {
  const command = commandsOf('docs/operate/kubernetes.md', 'kubectl drain').trim().replace('NODE', node)
  await tavola.terminal.run(`${command} --timeout=5m`)
  await tavola.untilProblem('NodeDown')
  await tavola.kubectl(`uncordon ${node}`)
}

/** The node stays off until Kubernetes has noticed, and the teams' requests succeed without it. */
async function killBusiestNode({ tavola, teams }: Scene): Promise<void> {
  const [busiest] = (await tavola.status()).nodes.toSorted((a, b) => b.leaders - a.leaders)
  const node = await tavola.nodeOf(busiest!.name)
  await tavola.terminal.setPower(node, 'off')
  await tavola.kubectl(`wait node/${node} --for=condition=Ready=Unknown --timeout=5m`)
  await tavola.untilProblem('NodeDown')
  await Promise.all(teams.map(team => team.ask('recovered')))
  await tavola.terminal.setPower(node, 'on')
  await tavola.kubectl(`wait node/${node} --for=condition=Ready --timeout=5m`)
}

async function deleteVolumeOf(tavola: Installation, pod: string): Promise<void> {
  const claim = await tavola.kubectl(`get pod ${pod} --output 'jsonpath={..persistentVolumeClaim.claimName}'`)
  const volumeOf = () => tavola.kubectl(`get pvc ${claim} --ignore-not-found --output 'jsonpath={.spec.volumeName}'`)
  const old = await volumeOf()
  await tavola.kubectl(`delete pvc/${claim} pod/${pod} --timeout=5m`)
  await waitFor('the pod has a new volume', volumeOf, volume => volume !== '' && volume !== old, SLOWLY)
}

async function split({ teams }: Scene): Promise<void> {
  await Promise.all(teams.map(team => team.ask('split')))
}

/** The team creates a table, and deletes it when it has split. */
async function splitAndDelete(tavola: Installation, team: Team): Promise<void> {
  const name = await team.ask('createTemporary')
  const path = `{.items[?(@.status.tableName=="${name}")].status.partitions}`
  const command = `kubectl get tables.tavola.dev --namespace ${team.application.team} --output 'jsonpath=${path}'`
  const countPartitions = async () => Number(await tavola.terminal.run(command))
  await waitFor(`${name} has split`, countPartitions, count => count > 1, SLOWLY)
  await team.ask('deleteTemporary')
}

/** Replaces both certificates and the administrator's key. */
async function renewCertificates({ tavola, teams }: Scene): Promise<void> {
  await tavola.kubectl('delete secret tavola-https tavola-tls tavola-admin')
  await tavola.upgrade()
  await untilMounted(tavola, 'tavola-tls', 'tls.crt')
  const { fingerprint256 } = new X509Certificate(await tavola.secret('tavola-https', 'tls.crt'))
  const served = async () => (await teams[0]!.application.run(SERVED_CERTIFICATE)).trim()
  await waitFor('the API has the new certificate', served, found => found === fingerprint256, SLOWLY)
}

async function growAndShrink({ tavola }: Scene): Promise<void> {
  const replicasByNode = async () => (await tavola.status()).nodes.map(({ healthy }) => healthy)
  await tavola.upgrade('storage.replicas=4')
  const isSpread = (counts: number[]) => counts.length === 4 && counts.every(count => count > 0)
  await waitFor('the new pod holds replicas', replicasByNode, isSpread, SLOWLY)
  await tavola.upgrade('storage.replicas=3')
  const pods = () => tavola.podsOf('storage')
  await waitFor('the fourth pod is gone', pods, ({ length }) => length === 3, SLOWLY)
}

async function rotateEncryptionKey({ tavola }: Scene): Promise<void> {
  const old = (await tavola.secret('tavola-encryption', 'key')).trim()
  const fresh = randomBytes(32).toString('base64')
  const setKeys = (...lines: string[]) =>
    tavola.kubectl(
      'patch secret tavola-encryption --type merge --patch "$(cat)"',
      JSON.stringify({ stringData: { key: lines.join('\n') } }),
    )
  await setKeys(old, fresh)
  await untilMounted(tavola, 'tavola-encryption', 'key')
  await setKeys(fresh, old)
  await refreshMounts(tavola)
  await tavola.untilProblem('EncryptionInProgress')
}

/**
 * A kubelet updates mounted Secrets only about once a minute, or when their pod changes. This changes the pods of the
 * servers and storage nodes, and returns their names.
 */
async function refreshMounts(tavola: Installation): Promise<string[]> {
  const pods = [...(await tavola.podsOf('server')), ...(await tavola.podsOf('storage'))]
  await tavola.kubectl(`annotate pods ${pods.join(' ')} --overwrite refreshed=${Date.now()}`)
  return pods
}

/** Waits until the servers and storage nodes have the current content of a Secret, and have read it. */
async function untilMounted(tavola: Installation, secret: string, key: string): Promise<void> {
  const content = (await tavola.secret(secret, key)).trim()
  for (const pod of await refreshMounts(tavola)) {
    const { volumes, containers } = JSON.parse(await tavola.kubectl(`get pod ${pod} --output json`)).spec
    const volume = volumes.find((each: object) => JSON.stringify(each).includes(`"${secret}"`))
    const { mountPath } = containers[0].volumeMounts.find(({ name }: { name: string }) => name === volume.name)
    const isCurrent = async () => (await tavola.kubectl(`exec ${pod} -- cat ${mountPath}/${key}`)) === content
    await waitFor(`${pod} has the new ${secret}`, isCurrent, Boolean, SLOWLY)
  }
  await sleep(RELOAD_MS)
}
