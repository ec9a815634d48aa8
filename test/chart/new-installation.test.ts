/** Installs the chart with its defaults and a Table. This is the only control plane that every run of CI starts. */
import test from 'ava'
import { startKubernetes } from '../kubernetes/kubernetes.ts'
import { testDefaults } from './defaults.ts'
import { Installation, SMALL } from './installation.ts'
import { applicationImage } from './script-pod.ts'

let tavola: Installation

test.before(async () => {
  tavola = new Installation(await startKubernetes({ images: { application: applicationImage() } }))
  await tavola.helm([...SMALL, 'console.enabled=true'])
})

test.after.always(() => tavola?.kubernetes.stop())

testDefaults(() => tavola)
