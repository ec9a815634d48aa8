/** Generated from crds/ by `npm run docs`. */

export interface AccessKeySpec {
  policy: object | string
  sourceNetworks?: string[]
  tags?: {
    [k: string]: string
  }
  administrator?: boolean
  secretName?: string
  mountPath?: string
  nats?: boolean
  rotation?: {
    intervalDays?: number
    overlapSeconds: number
    revision?: string
  }
}

export type AccessRoleSpec = {
  [k: string]: unknown
} & {
  policy: object | string
  sourceNetworks?: string[]
  tags?: {
    [k: string]: string
  }
  administrator?: boolean
  secretName?: string
  serviceAccounts?: string[]
  trustPolicy?: object | string
  maxSessionSeconds: number
  mountPath: string
}

export interface BackupSpec {
  table?: string
  tableName?: string
  backupName?: string
  deletionPolicy: 'Retain' | 'Delete'
}

export interface RestoreRehearsalSpec {
  backup?: string
  scheduledBackup?: string
  intervalHours: number
  timeoutMinutes: number
  tolerancePercent: number
}

export interface ScheduledBackupSpec {
  table: string
  schedule: string
  timeZone: string
  suspend: boolean
  deadlineMinutes?: number
  retention?: {
    count?: number
    days?: number
  }
}

export interface StreamTriggerSpec {
  tableName: string
  target: string
  enabled: boolean
  startingPosition: 'TRIM_HORIZON' | 'LATEST'
  batchSize: number
  batchingWindowSeconds: number
  parallelizationFactor: number
  maximumRecordAgeSeconds: number
  maximumRetryAttempts: number
  bisectBatchOnFunctionError: boolean
  tumblingWindowSeconds: number
  reportBatchItemFailures: boolean
  filters?: string[]
  onFailure?: string
  limits?: {
    maximumConcurrency?: number
    invocationsPerSecond?: number
    timeoutSeconds?: number
  }
  signing?: {
    secretRef: {
      name: string
    }
  }
}

export interface TableSpec {
  tableName?: string
  attributeDefinitions?: {
    attributeName: string
    attributeType: 'S' | 'N' | 'B'
  }[]
  keySchema?: {
    attributeName: string
    keyType: 'HASH' | 'RANGE'
  }[]
  localSecondaryIndexes?: {
    indexName: string
    keySchema: {
      attributeName: string
      keyType: 'HASH' | 'RANGE'
    }[]
    projection: {
      projectionType?: 'ALL' | 'KEYS_ONLY' | 'INCLUDE'
      nonKeyAttributes?: string[]
    }
  }[]
  globalSecondaryIndexes?: {
    indexName: string
    keySchema: {
      attributeName: string
      keyType: 'HASH' | 'RANGE'
    }[]
    projection: {
      projectionType?: 'ALL' | 'KEYS_ONLY' | 'INCLUDE'
      nonKeyAttributes?: string[]
    }
    provisionedThroughput?: {
      readCapacityUnits: number
      writeCapacityUnits: number
    }
    onDemandThroughput?: {
      maxReadRequestUnits?: number
      maxWriteRequestUnits?: number
    }
    warmThroughput?: {
      readUnitsPerSecond?: number
      writeUnitsPerSecond?: number
    }
  }[]
  vectorIndexes?: {
    indexName: string
    vectorAttribute: {
      attributeName: string
    }
    dimensions: number
    distanceFunction: 'COSINE' | 'DOT_PRODUCT' | 'EUCLIDEAN'
    searchSchema?: {
      attributeName: string
      searchSchemaElementType: 'HASH' | 'INLINE_FILTER'
    }[]
    projection: {
      projectionType?: 'ALL' | 'KEYS_ONLY' | 'INCLUDE'
      nonKeyAttributes?: string[]
    }
  }[]
  billingMode?: 'PROVISIONED' | 'PAY_PER_REQUEST'
  provisionedThroughput?: {
    readCapacityUnits: number
    writeCapacityUnits: number
  }
  onDemandThroughput?: {
    maxReadRequestUnits?: number
    maxWriteRequestUnits?: number
  }
  warmThroughput?: {
    readUnitsPerSecond?: number
    writeUnitsPerSecond?: number
  }
  tableClass?: 'STANDARD' | 'STANDARD_INFREQUENT_ACCESS'
  deletionProtectionEnabled?: boolean
  streamSpecification?: {
    streamEnabled?: boolean
    resourcePolicy?: string
    streamViewType?: 'KEYS_ONLY' | 'NEW_IMAGE' | 'OLD_IMAGE' | 'NEW_AND_OLD_IMAGES'
  }
  sseSpecification?: {
    enabled?: boolean
    sseType?: 'KMS'
    kmsMasterKeyID?: string
    kmsMasterKeyRef?: object
  }
  timeToLive?: {
    attributeName?: string
    enabled?: boolean
  }
  tags?: {
    key: string
    value: string
  }[]
  resourcePolicy?: string
  continuousBackups?: {
    pointInTimeRecoveryEnabled?: boolean
    recoveryPeriodInDays?: number
  }
  contributorInsights?: 'ENABLE' | 'ENABLED' | 'DISABLE' | 'DISABLED'
  tableReplicas?: {
    regionName: string
    kmsMasterKeyID?: string
    tableClassOverride?: 'STANDARD' | 'STANDARD_INFREQUENT_ACCESS'
    provisionedThroughputOverride?: {
      readCapacityUnits?: number
    }
    onDemandThroughputOverride?: {
      maxReadRequestUnits?: number
    }
    globalSecondaryIndexes?: {
      indexName: string
      provisionedThroughputOverride?: {
        readCapacityUnits?: number
      }
      onDemandThroughputOverride?: {
        maxReadRequestUnits?: number
      }
    }[]
  }[]
  storage?: {
    central?: boolean
    pool?: string
    nodes: number
    size: string
    storageClassName?: string
    autoScaling?: {
      maxNodes?: number
      maxSize?: string
      targetCores?: number
      targetRequests?: number
      diskPercent?: number
      dryRun?: boolean
    }
  }
  autoScaling?: {
    dimension: 'Read' | 'Write'
    indexName?: string
    minCapacity: number
    maxCapacity: number
    targetTracking?: {
      targetValue: number
      scaleInCooldown?: number
      scaleOutCooldown?: number
      disableScaleIn?: boolean
    }
    suspended?: {
      scaleIn?: boolean
      scaleOut?: boolean
      scheduled?: boolean
    }
    scheduledActions?: {
      name: string
      schedule: string
      timeZone?: string
      startTime?: string
      endTime?: string
      minCapacity?: number
      maxCapacity?: number
    }[]
  }[]
  replicas: number
  partitions?: number
  zones?: string[]
  resources?: {
    requests?: {
      [k: string]: number | string
    }
    limits?: {
      [k: string]: number | string
    }
  }
  restoreFrom?: {
    backup?: {
      name?: string
      arn?: string
      namespace?: string
    }
    pointInTime?: {
      tableName: string
      namespace?: string
      time?: string
    }
    export?: {
      bucket: string
      prefix?: string
      format: 'DYNAMODB_JSON' | 'ION' | 'CSV'
      compression: 'GZIP' | 'ZSTD' | 'NONE'
    }
  }
  deletionPolicy: 'Retain' | 'Delete'
  paused: boolean
}

export interface TableQuotaSpec {
  namespaces?: string[]
  tables?: number
  size?: string
  readUnits?: number
  writeUnits?: number
  tableUnits?: number
}

export interface TableRestoreSpec {
  table: string
  startBefore: string
  revert: {
    from: string
    to: string
    eventNames?: ('INSERT' | 'MODIFY' | 'REMOVE')[]
    filterExpression?: string
    expressionAttributeNames?: {
      [k: string]: string
    }
    expressionAttributeValues?: string
    onConflict: 'Skip' | 'Merge' | 'Overwrite'
    maxWriteRequestUnits?: number
  }
}
