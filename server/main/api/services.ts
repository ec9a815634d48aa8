/** The services of an API server. Each is a function of `gateway/service.ts`'s `Server` and of its own options. */
export { admin } from '../../services/admin/service.ts'
export { autoScaling } from '../../services/autoscaling/service.ts'
export { backup } from '../../services/backup/service.ts'
export { dynamodb } from '../../services/dynamodb/service.ts'
export { streams } from '../../services/streams/service.ts'
export { sts } from '../../services/sts/service.ts'
export { triggers } from '../../services/triggers/service.ts'
export { usage } from '../../services/usage/service.ts'
