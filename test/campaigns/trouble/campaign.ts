/** Installs the last release with the chart's defaults, and takes it through one step after another under load. */

import { LAST_RELEASE } from '../../../scripts/harness/builds.ts'
import { ALLOW_ALL } from '../../chart/installation.ts'
import { RETRYING } from '../../helpers/clients.ts'
import { CHECKOUT } from '../../helpers/manual.ts'
import { Application } from '../../kubelet/application.ts'
import { startBuckets } from '../../kubelet/bucket.ts'
import { RESERVED_NODE } from '../../kubelet/cluster.ts'
import { Installation } from '../../kubelet/installation.ts'
import { imageOf, Terminal } from '../../kubelet/terminal.ts'
import { eachKindOnce, ROUTINE, type Scene, STEPS, type Step, UPGRADE } from './steps.ts'
import { Team } from './team.ts'
import { SPLIT_BYTES } from './workload-protocol.ts'

export type Trouble = { minutes: number; only: string[] | undefined; seed: number; report(line: string): void }

const IMAGE = imageOf('README.md')
const [REPOSITORY] = IMAGE.split(':')
const TEAMS = ['red', 'blue']
/** The clients make ten attempts, but a planned step must need no more than the SDK's own default. */
const PLANNED_ATTEMPTS = RETRYING.maxAttempts

/** Returns the checks that failed. Errors: a step could not be taken, or data was wrong. */
export async function runTrouble({ minutes, only, seed, report }: Trouble): Promise<string[]> {
  const unknown = only?.find(name => !STEPS[name])
  if (unknown) throw new Error(`There is no step ${unknown}, but ${Object.keys(STEPS).join(', ')}.`)
  const released = { commit: LAST_RELEASE.commit, image: `${REPOSITORY}:${LAST_RELEASE.version}` }
  const terminal = await Terminal.open({ nodes: 4, image: IMAGE, released })
  try {
    const scene = await setUp(terminal, seed)
    const began = Date.now()
    const elapsedMinutes = () => (Date.now() - began) / 60_000
    const wrong: string[] = []
    const take = async (name: string, step: Step) => {
      const { summary, problems } = await underLoad(scene, step)
      report(`${elapsedMinutes().toFixed(1)} min, ${name}: ${summary}: ${problems.join('; ') || 'passed'}`)
      wrong.push(...problems.map(problem => `${name}: ${problem}`))
    }

    await take('upgrade', UPGRADE)
    for (const name of only ?? eachKindOnce(seed)) await take(name, STEPS[name]!)
    const routine = Object.entries(ROUTINE)
    for (let i = 0; !only && elapsedMinutes() < minutes; i++) await take(...routine[i % routine.length]!)
    for (const team of scene.teams) await team.ask('restore')
    report('The last backups were restored, and equal their tables.')
    return wrong
  } finally {
    await terminal.close()
  }
}

async function setUp(terminal: Terminal, seed: number): Promise<Scene> {
  const values = [
    `image.repository=${REPOSITORY}`,
    ...(await startBuckets(terminal, IMAGE, RESERVED_NODE)),
    // With the default, nodes with two cores have no room for the additional server of a rollout.
    'server.resources.requests.cpu=200m',
    // Nor have they room for a second NATS server.
    'nats.resources.requests.cpu=200m',
    // The steps must also work with little room for published changes, and with little memory.
    'changes.size=6Mi',
    'storage.resources.requests.memory=768Mi',
    'storage.resources.limits.memory=768Mi',
    'extraEnv[0].name=TAVOLA_SPLIT_BYTES',
  ]
  await terminal.run(`
    mkdir released
    git -C '${CHECKOUT}' archive ${LAST_RELEASE.commit} helm crds | tar -x -C released
    helm install tavola released/helm/tavola --namespace tavola --set '${values.join()}' \\
      --set-string 'extraEnv[0].value=${SPLIT_BYTES}'`)
  const tavola = new Installation(terminal)
  await tavola.untilHealthy()
  const teams = TEAMS.map(async (name, i) => {
    const application = new Application(terminal, name)
    await application.createTeam(ALLOW_ALL)
    await application.start(IMAGE, RESERVED_NODE)
    return Team.start(application, seed + i)
  })
  return { tavola, teams: await Promise.all(teams) }
}

/** Takes a step while both teams work, and then has them check their data. */
async function underLoad(scene: Scene, step: Step): Promise<{ summary: string; problems: string[] }> {
  const { tavola, teams } = scene
  const restartsBefore = await tavola.terminal.restarts()
  await Promise.all(teams.map(team => team.ask('begin')))
  await step.play(scene)
  await tavola.untilHealthy()
  const counts = await Promise.all(teams.map(team => team.ask('end')))

  const requests = counts.reduce((sum, { requests }) => sum + requests, 0)
  const slowestMs = Math.max(...counts.map(({ slowestMs }) => slowestMs))
  const attempts = Math.max(...counts.map(({ mostAttempts }) => mostAttempts))
  const failures = counts.flatMap(({ failures }) => failures)
  const failed = failures.join(', ') || 'none failed'
  const restarts = (await tavola.terminal.restarts()).filter(restart => !restartsBefore.includes(restart))
  const problems = restarts.filter(restart => step.isPlanned || restart.includes('OOMKilled'))
  if (step.isPlanned && failures.length > 0) problems.push('requests failed')
  if (step.isPlanned && attempts > PLANNED_ATTEMPTS) problems.push(`a request needed ${attempts} attempts`)
  const worst = `the slowest took ${Math.round(slowestMs)} ms, the most attempts were ${attempts}`
  return { summary: `${requests} requests, ${failed}, ${worst}`, problems }
}
