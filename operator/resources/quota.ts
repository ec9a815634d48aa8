/** The custom resource TableQuota. */

import type { Kind } from '../kube/kinds.ts'
import type { KubeObject, Observed } from '../kube/objects.ts'
import type { TableQuotaSpec } from './specs.ts'
import { API_VERSION } from './table.ts'

export type TableQuota = KubeObject & { spec: TableQuotaSpec; status?: Observed }

export const TABLE_QUOTAS: Kind<TableQuota> = { apiVersion: API_VERSION, kind: 'TableQuota', plural: 'tablequotas' }
