apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: tables.tavola.dev
spec:
  group: tavola.dev
  scope: Namespaced
  names:
    kind: Table
    listKind: TableList
    plural: tables
    singular: table
    shortNames: [tbl]
    categories: [tavola]
  versions:
    - name: v1beta1
      served: true
      storage: true
      subresources: &subresources
        status: {}
        scale:
          specReplicasPath: .spec.storage.nodes
          statusReplicasPath: .status.storage.nodes
          labelSelectorPath: .status.storage.selector
      additionalPrinterColumns: &columns
        - { name: Status, type: string, jsonPath: .status.tableStatus }
        - { name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status' }
        - { name: Billing, type: string, jsonPath: .status.billingMode }
        - { name: Items, type: integer, jsonPath: .status.itemCount }
        - { name: Size, type: integer, jsonPath: .status.tableSizeBytes }
        - { name: Partitions, type: integer, jsonPath: .status.partitions }
        - { name: Replicas, type: string, jsonPath: .status.replicas.summary }
        - { name: Zones, type: string, jsonPath: .status.zoneSummary }
        - { name: Age, type: date, jsonPath: .metadata.creationTimestamp }
        - { name: Table, type: string, jsonPath: .status.tableName, priority: 1 }
        - { name: Reason, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].reason', priority: 1 }
        - { name: Arn, type: string, jsonPath: .status.tableArn, priority: 1 }
        - { name: Progress, type: string, jsonPath: .status.progress.summary, priority: 1 }
      schema: &schema
        openAPIV3Schema:
          description: A DynamoDB table and the storage pods that hold it.
          type: object
          required: [spec]
          x-kubernetes-validations:
            - rule: has(self.spec.tableName) || size(self.metadata.name) >= 3
              message: a table's name has at least 3 characters; give spec.tableName, or the resource a longer name
            # A type can be corrected while the table does not exist or has another type.
            - rule: |-
                !has(self.spec.attributeDefinitions) || !has(oldSelf.spec.attributeDefinitions) ||
                self.spec.attributeDefinitions.all(d,
                  !oldSelf.spec.attributeDefinitions.exists(o,
                    o.attributeName == d.attributeName && o.attributeType != d.attributeType) ||
                  !(
                    has(oldSelf.spec.keySchema) &&
                      oldSelf.spec.keySchema.exists(k, k.attributeName == d.attributeName) ||
                    has(oldSelf.spec.localSecondaryIndexes) &&
                      oldSelf.spec.localSecondaryIndexes.exists(i,
                        i.keySchema.exists(k, k.attributeName == d.attributeName)) ||
                    has(oldSelf.spec.globalSecondaryIndexes) && has(self.spec.globalSecondaryIndexes) &&
                      oldSelf.spec.globalSecondaryIndexes.exists(i,
                        i.keySchema.exists(k, k.attributeName == d.attributeName) &&
                        self.spec.globalSecondaryIndexes.exists(n, n.indexName == i.indexName))
                  )) ||
                has(oldSelf.status) && (
                  has(oldSelf.status.tableStatus) && oldSelf.status.tableStatus in ['PENDING', 'DELETED'] ||
                  has(oldSelf.status.conditions) && oldSelf.status.conditions.exists(c, c.reason == 'OtherKeys'))
              message: the type of a key attribute cannot be changed; create another table or index
              fieldPath: .spec.attributeDefinitions
          properties:
            apiVersion: { type: string }
            kind: { type: string }
            metadata: { type: object }
            spec:
              description: The desired state.
              type: object
              x-kubernetes-validations:
                - rule: has(self.keySchema) || has(self.restoreFrom)
                  message: keySchema must be given, unless the table is restored
                - rule: has(self.attributeDefinitions) || has(self.restoreFrom)
                  message: attributeDefinitions must be given, unless the table is restored
                - rule: "!has(self.keySchema) || !has(self.attributeDefinitions) || self.keySchema.all(k,
                    self.attributeDefinitions.exists(d, d.attributeName == k.attributeName))"
                  message: each attribute of keySchema must be defined in attributeDefinitions
                # Only new indexes are checked, so that objects stored without these rules can still be updated.
                - rule: >-
                    oldSelf.hasValue() || !has(self.attributeDefinitions) || has(self.restoreFrom) ||
                    (!has(self.localSecondaryIndexes) || self.localSecondaryIndexes.all(i, i.keySchema.all(k,
                    self.attributeDefinitions.exists(d, d.attributeName == k.attributeName)))) &&
                    (!has(self.globalSecondaryIndexes) || self.globalSecondaryIndexes.all(i, i.keySchema.all(k,
                    self.attributeDefinitions.exists(d, d.attributeName == k.attributeName))))
                  message: each key attribute of an index must be defined in attributeDefinitions
                  optionalOldSelf: true
                - rule: >-
                    !has(self.attributeDefinitions) || !has(self.globalSecondaryIndexes) ||
                    self.globalSecondaryIndexes.all(i, i.keySchema.all(k, self.attributeDefinitions.exists(d,
                    d.attributeName == k.attributeName)) || has(oldSelf.globalSecondaryIndexes) &&
                    oldSelf.globalSecondaryIndexes.exists(o, o.indexName == i.indexName))
                  message: each key attribute of an index must be defined in attributeDefinitions
                - rule: "!has(self.billingMode) || self.billingMode != 'PROVISIONED' || has(self.provisionedThroughput)"
                  message: provisionedThroughput must be given when billingMode is PROVISIONED
                - rule: "!has(self.billingMode) || self.billingMode != 'PAY_PER_REQUEST' || !has(self.provisionedThroughput)"
                  message: provisionedThroughput cannot be given when billingMode is PAY_PER_REQUEST
                - rule: "!has(self.onDemandThroughput) || !has(self.provisionedThroughput)"
                  message: onDemandThroughput is for billingMode PAY_PER_REQUEST, provisionedThroughput for PROVISIONED; give one of them
                - rule: "!has(self.localSecondaryIndexes) || !has(self.keySchema) || size(self.keySchema) == 2"
                  message: a table with local secondary indexes needs a sort key (RANGE) in keySchema
                - rule: >-
                    !has(self.storage) || self.storage.?central.orValue(false) || has(self.storage.pool) ||
                    self.storage.nodes >= self.replicas
                  message: storage.nodes must be at least replicas, because no node holds two replicas of a partition
                - rule: has(self.tableName) == has(oldSelf.tableName) && (!has(self.tableName) || self.tableName == oldSelf.tableName)
                  message: tableName cannot be changed; it is the table's identity
                - rule: has(self.partitions) == has(oldSelf.partitions) && (!has(self.partitions) || self.partitions ==
                    oldSelf.partitions)
                  message: partitions cannot be changed after creation
                - rule: "!has(oldSelf.keySchema) || has(self.keySchema)"
                  message: keySchema cannot be removed
                - rule: has(oldSelf.localSecondaryIndexes) == has(self.localSecondaryIndexes)
                  message: localSecondaryIndexes cannot be added or removed after creation
                - rule: has(self.restoreFrom) == has(oldSelf.restoreFrom) && (!has(self.restoreFrom) || self.restoreFrom ==
                    oldSelf.restoreFrom)
                  message: restoreFrom cannot be changed after creation
              properties:
                tableName:
                  description: The name in the DynamoDB API. Defaults to the resource's name. Immutable.
                  type: string
                  minLength: 3
                  maxLength: 255
                  x-kubernetes-validations:
                    - rule: self.matches('^[a-zA-Z0-9_.-]+$')
                      message: a table's name consists of letters, digits, underscores, dashes and dots
                attributeDefinitions:
                  description: The types of all key attributes of the table and its indexes.
                  type: array
                  minItems: 1
                  maxItems: 100
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [attributeName]
                  items:
                    type: object
                    required: [attributeName, attributeType]
                    properties:
                      attributeName:
                        description: The name of the attribute.
                        type: string
                        minLength: 1
                        maxLength: 255
                      attributeType:
                        description: S (string), N (number) or B (binary). Quote 'N' in YAML. Immutable while used as a key.
                        type: string
                        enum: ['S', 'N', 'B']
                keySchema:
                  description: The partition key, followed by the sort key if there is one. Immutable.
                  type: array
                  minItems: 1
                  maxItems: 2
                  x-kubernetes-list-type: atomic
                  items:
                    type: object
                    required: [attributeName, keyType]
                    properties:
                      attributeName:
                        description: The name of the attribute.
                        type: string
                        minLength: 1
                        maxLength: 255
                      keyType:
                        description: HASH for a partition key, RANGE for a sort key.
                        type: string
                        enum: [HASH, RANGE]
                  x-kubernetes-validations:
                    - rule: self == oldSelf
                      message: keySchema cannot be changed; make another table
                    - rule: self[0].keyType == 'HASH' && (size(self) == 1 || self[1].keyType == 'RANGE')
                      message: keySchema names the partition key (HASH) first, then the sort key (RANGE), if any
                    - rule: size(self) == 1 || self[0].attributeName != self[1].attributeName
                      message: partition key and sort key must be different attributes
                localSecondaryIndexes:
                  description: Indexes with the table's partition key and another sort key. Immutable.
                  type: array
                  minItems: 1
                  maxItems: 5
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [indexName]
                  x-kubernetes-validations:
                    - rule: self == oldSelf
                      message: localSecondaryIndexes cannot be changed after creation
                  items:
                    type: object
                    required: [indexName, keySchema, projection]
                    properties:
                      indexName:
                        description: The name of the index.
                        type: string
                        minLength: 3
                        maxLength: 255
                        pattern: '^[a-zA-Z0-9_.-]+$'
                      keySchema:
                        description: The partition key, followed by the sort key if there is one. Immutable.
                        type: array
                        minItems: 2
                        maxItems: 2
                        x-kubernetes-list-type: atomic
                        items:
                          type: object
                          required: [attributeName, keyType]
                          properties:
                            attributeName:
                              description: The name of the attribute.
                              type: string
                              minLength: 1
                              maxLength: 255
                            keyType:
                              description: HASH for a partition key, RANGE for a sort key.
                              type: string
                              enum: [HASH, RANGE]
                      projection:
                        description: The attributes that are copied to the index. Immutable.
                        type: object
                        x-kubernetes-validations:
                          - rule: (has(self.projectionType) && self.projectionType == 'INCLUDE') == has(self.nonKeyAttributes)
                            message: nonKeyAttributes go with projectionType INCLUDE, and only with it
                        properties:
                          projectionType:
                            description: All attributes, only the keys, or the keys and nonKeyAttributes.
                            type: string
                            enum: [ALL, KEYS_ONLY, INCLUDE]
                          nonKeyAttributes:
                            description: The additional attributes of an INCLUDE projection.
                            type: array
                            minItems: 1
                            maxItems: 100
                            x-kubernetes-list-type: set
                            items: { type: string, minLength: 1, maxLength: 255 }
                globalSecondaryIndexes:
                  description: Indexes with their own keys. They can be added and removed at any time.
                  type: array
                  maxItems: 20
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [indexName]
                  items:
                    type: object
                    required: [indexName, keySchema, projection]
                    x-kubernetes-validations:
                      - rule: self.keySchema == oldSelf.keySchema
                        message: an index's keySchema cannot be changed; add an index of another name and remove this one
                      - rule: self.projection == oldSelf.projection
                        message: an index's projection cannot be changed; add an index of another name and remove this one
                    properties:
                      indexName:
                        description: The name of the index.
                        type: string
                        minLength: 3
                        maxLength: 255
                        pattern: '^[a-zA-Z0-9_.-]+$'
                      keySchema:
                        description: The partition key, followed by the sort key if there is one. Immutable.
                        type: array
                        minItems: 1
                        maxItems: 8
                        x-kubernetes-list-type: atomic
                        items:
                          type: object
                          required: [attributeName, keyType]
                          properties:
                            attributeName:
                              description: The name of the attribute.
                              type: string
                              minLength: 1
                              maxLength: 255
                            keyType:
                              description: HASH for a partition key, RANGE for a sort key.
                              type: string
                              enum: [HASH, RANGE]
                      projection:
                        description: The attributes that are copied to the index. Immutable.
                        type: object
                        x-kubernetes-validations:
                          - rule: (has(self.projectionType) && self.projectionType == 'INCLUDE') == has(self.nonKeyAttributes)
                            message: nonKeyAttributes go with projectionType INCLUDE, and only with it
                        properties:
                          projectionType:
                            description: All attributes, only the keys, or the keys and nonKeyAttributes.
                            type: string
                            enum: [ALL, KEYS_ONLY, INCLUDE]
                          nonKeyAttributes:
                            description: The additional attributes of an INCLUDE projection.
                            type: array
                            minItems: 1
                            maxItems: 100
                            x-kubernetes-list-type: set
                            items: { type: string, minLength: 1, maxLength: 255 }
                      provisionedThroughput:
                        description: The capacity in billing mode PROVISIONED.
                        type: object
                        required: [readCapacityUnits, writeCapacityUnits]
                        properties:
                          readCapacityUnits:
                            description: Read units per second.
                            type: integer
                            format: int64
                            minimum: 1
                          writeCapacityUnits:
                            description: Write units per second.
                            type: integer
                            format: int64
                            minimum: 1
                      onDemandThroughput:
                        description: The maximum throughput in billing mode PAY_PER_REQUEST.
                        type: object
                        properties:
                          maxReadRequestUnits:
                            description: Read units per second; -1 means no limit.
                            type: integer
                            format: int64
                            minimum: -1
                          maxWriteRequestUnits:
                            description: Write units per second; -1 means no limit.
                            type: integer
                            format: int64
                            minimum: -1
                      warmThroughput:
                        description: The warm throughput. It is applied only at creation.
                        type: object
                        properties:
                          readUnitsPerSecond:
                            description: Read units per second.
                            type: integer
                            format: int64
                            minimum: 1
                          writeUnitsPerSecond:
                            description: Write units per second.
                            type: integer
                            format: int64
                            minimum: 1
                vectorIndexes:
                  description: Indexes for SearchVectors, in billing mode PAY_PER_REQUEST. They can be added and removed at any time.
                  type: array
                  maxItems: 5
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [indexName]
                  items:
                    type: object
                    required: [indexName, vectorAttribute, dimensions, distanceFunction, projection]
                    x-kubernetes-validations:
                      - rule: self == oldSelf
                        message: a vector index cannot be changed; add an index of another name and remove this one
                    properties:
                      indexName:
                        description: The name of the index.
                        type: string
                        minLength: 3
                        maxLength: 255
                        pattern: '^[a-zA-Z0-9_.-]+$'
                      vectorAttribute:
                        description: The attribute that holds the vector, as a list of numbers.
                        type: object
                        required: [attributeName]
                        properties:
                          attributeName:
                            description: The name of the attribute.
                            type: string
                            minLength: 1
                            maxLength: 255
                      dimensions:
                        description: The length of every vector.
                        type: integer
                        minimum: 1
                        maximum: 4096
                      distanceFunction:
                        description: How vectors are compared.
                        type: string
                        enum: [COSINE, DOT_PRODUCT, EUCLIDEAN]
                      searchSchema:
                        description: The attributes that a search condition may name. They must be in attributeDefinitions.
                        type: array
                        minItems: 1
                        maxItems: 19
                        x-kubernetes-list-type: atomic
                        items:
                          type: object
                          required: [attributeName, searchSchemaElementType]
                          properties:
                            attributeName:
                              description: The name of the attribute.
                              type: string
                              minLength: 1
                              maxLength: 255
                            searchSchemaElementType:
                              description: HASH for the one attribute whose value every search names, otherwise INLINE_FILTER.
                              type: string
                              enum: [HASH, INLINE_FILTER]
                      projection:
                        description: The attributes that are copied to the index. Immutable.
                        type: object
                        x-kubernetes-validations:
                          - rule: (has(self.projectionType) && self.projectionType == 'INCLUDE') == has(self.nonKeyAttributes)
                            message: nonKeyAttributes go with projectionType INCLUDE, and only with it
                        properties:
                          projectionType:
                            description: All attributes, only the keys, or the keys and nonKeyAttributes.
                            type: string
                            enum: [ALL, KEYS_ONLY, INCLUDE]
                          nonKeyAttributes:
                            description: The additional attributes of an INCLUDE projection.
                            type: array
                            minItems: 1
                            maxItems: 19
                            x-kubernetes-list-type: set
                            items: { type: string, minLength: 1, maxLength: 255 }
                billingMode:
                  description: Defaults to PROVISIONED if provisionedThroughput is set, otherwise to PAY_PER_REQUEST.
                  type: string
                  enum: [PROVISIONED, PAY_PER_REQUEST]
                provisionedThroughput:
                  description: The capacity in billing mode PROVISIONED.
                  type: object
                  required: [readCapacityUnits, writeCapacityUnits]
                  properties:
                    readCapacityUnits:
                      description: Read units per second.
                      type: integer
                      format: int64
                      minimum: 1
                    writeCapacityUnits:
                      description: Write units per second.
                      type: integer
                      format: int64
                      minimum: 1
                onDemandThroughput:
                  description: The maximum throughput in billing mode PAY_PER_REQUEST.
                  type: object
                  properties:
                    maxReadRequestUnits:
                      description: Read units per second; -1 means no limit.
                      type: integer
                      format: int64
                      minimum: -1
                    maxWriteRequestUnits:
                      description: Write units per second; -1 means no limit.
                      type: integer
                      format: int64
                      minimum: -1
                warmThroughput:
                  description: The warm throughput. It is applied only at creation.
                  type: object
                  properties:
                    readUnitsPerSecond:
                      description: Read units per second.
                      type: integer
                      format: int64
                      minimum: 1
                    writeUnitsPerSecond:
                      description: Write units per second.
                      type: integer
                      format: int64
                      minimum: 1
                # Generated from the simple settings.
                tableClass:
                  description: The table class that DescribeTable reports.
                  type: string
                  enum:
                    - STANDARD
                    - STANDARD_INFREQUENT_ACCESS
                deletionProtectionEnabled:
                  description: While true, neither the API nor this resource can delete the table.
                  type: boolean
                # End of the generated part.
                streamSpecification:
                  description: The stream of the table's changes.
                  type: object
                  x-kubernetes-validations:
                    - rule: "!(has(self.streamEnabled) && self.streamEnabled) || has(self.streamViewType)"
                      message: streamViewType must be given when streamEnabled is true
                  properties:
                    streamEnabled:
                      description: Whether changes are recorded.
                      type: boolean
                    resourcePolicy:
                      description: Accepted for ACK manifests, but ignored. See the condition Unsupported.
                      type: string
                      maxLength: 20480
                    streamViewType:
                      description: The item images that each record contains.
                      type: string
                      enum: [KEYS_ONLY, NEW_IMAGE, OLD_IMAGE, NEW_AND_OLD_IMAGES]
                sseSpecification:
                  description: The key for encryption at rest. It has an effect only if the installation has a key provider.
                  type: object
                  x-kubernetes-validations:
                    - rule: (has(self.enabled) && self.enabled) || (!has(self.sseType) && !has(self.kmsMasterKeyID))
                      message: sseType and kmsMasterKeyID go with enabled true
                  properties:
                    enabled:
                      description: Whether the table names a key. Otherwise it uses the installation's default key.
                      type: boolean
                    sseType:
                      description: The type of encryption.
                      type: string
                      enum: [KMS]
                    kmsMasterKeyID:
                      description: The ID, alias or ARN of the key.
                      type: string
                      maxLength: 2048
                    kmsMasterKeyRef:
                      description: Accepted for ACK manifests, but ignored. See the condition Unsupported.
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                timeToLive:
                  description: Automatic deletion of expired items.
                  type: object
                  x-kubernetes-validations:
                    - rule: "!(has(self.enabled) && self.enabled) || has(self.attributeName)"
                      message: attributeName must be given when enabled is true
                  properties:
                    attributeName:
                      description: The number attribute with the expiry time in epoch seconds.
                      type: string
                      minLength: 1
                      maxLength: 255
                    enabled:
                      description: Whether expired items are deleted.
                      type: boolean
                tags:
                  description: The tags of the table.
                  type: array
                  maxItems: 50
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [key]
                  items:
                    type: object
                    required: [key]
                    properties:
                      key:
                        description: The key of the tag.
                        type: string
                        minLength: 1
                        maxLength: 128
                        x-kubernetes-validations:
                          - rule: "!self.startsWith('aws:')"
                            message: "keys of tags cannot begin with aws:"
                      value:
                        description: The value of the tag.
                        type: string
                        maxLength: 256
                        default: ''
                resourcePolicy:
                  description: A resource-based policy, as JSON text.
                  type: string
                  maxLength: 20480
                continuousBackups:
                  description: Point-in-time recovery. It needs a backup store.
                  type: object
                  x-kubernetes-validations:
                    - rule: "!has(self.recoveryPeriodInDays) || (has(self.pointInTimeRecoveryEnabled) && self.pointInTimeRecoveryEnabled)"
                      message: recoveryPeriodInDays goes with pointInTimeRecoveryEnabled true
                  properties:
                    pointInTimeRecoveryEnabled:
                      description: Whether all changes are archived.
                      type: boolean
                    recoveryPeriodInDays:
                      description: How far back the table can be restored. Defaults to 35.
                      type: integer
                      minimum: 1
                      maximum: 35
                contributorInsights:
                  description: Whether the most accessed keys are tracked.
                  type: string
                  enum: [ENABLE, ENABLED, DISABLE, DISABLED]
                tableReplicas:
                  description: The other regions, which make this a global table. Removing an entry deletes the table
                    in that region, if this region has created it. Regions that were never listed are left alone.
                  type: array
                  maxItems: 65
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [regionName]
                  items:
                    type: object
                    required: [regionName]
                    properties:
                      regionName:
                        description: A region of the installation's peers. An entry for the own region is ignored.
                        type: string
                        minLength: 1
                        maxLength: 64
                      kmsMasterKeyID:
                        description: The encryption key in that region. It is required if the table has its own key.
                        type: string
                        maxLength: 2048
                      tableClassOverride:
                        description: The table class in that region.
                        type: string
                        enum: [STANDARD, STANDARD_INFREQUENT_ACCESS]
                      provisionedThroughputOverride:
                        description: The read capacity in that region, for billingMode PROVISIONED.
                        type: object
                        properties:
                          readCapacityUnits:
                            description: The read units per second.
                            type: integer
                            format: int64
                            minimum: 1
                      onDemandThroughputOverride:
                        description: The read limit in that region, for billingMode PAY_PER_REQUEST.
                        type: object
                        properties:
                          maxReadRequestUnits:
                            description: The maximum read units per second, or -1 for none.
                            type: integer
                            format: int64
                            minimum: -1
                      globalSecondaryIndexes:
                        description: The read settings of indexes in that region.
                        type: array
                        maxItems: 100
                        x-kubernetes-list-type: map
                        x-kubernetes-list-map-keys: [indexName]
                        items:
                          type: object
                          required: [indexName]
                          properties:
                            indexName:
                              description: The name of the index.
                              type: string
                              minLength: 3
                              maxLength: 255
                            provisionedThroughputOverride:
                              description: The read capacity in that region, for billingMode PROVISIONED.
                              type: object
                              properties:
                                readCapacityUnits:
                                  description: The read units per second.
                                  type: integer
                                  format: int64
                                  minimum: 1
                            onDemandThroughputOverride:
                              description: The read limit in that region, for billingMode PAY_PER_REQUEST.
                              type: object
                              properties:
                                maxReadRequestUnits:
                                  description: The maximum read units per second, or -1 for none.
                                  type: integer
                                  format: int64
                                  minimum: -1
                storage:
                  description: The pool that holds the table. Without this field, a new table uses the central pool and an
                    existing one stays where it is. Changing central or pool moves the table while it serves.
                  type: object
                  x-kubernetes-validations:
                    - rule: "!self.?central.orValue(false) || !has(self.pool)"
                      message: set only one of storage.central and storage.pool
                    - rule: >-
                        has(self.storageClassName) == has(oldSelf.storageClassName) &&
                        (!has(self.storageClassName) || self.storageClassName == oldSelf.storageClassName) ||
                        has(self.pool) != has(oldSelf.pool) || has(self.pool) && self.pool != oldSelf.pool ||
                        self.?central.orValue(false) || oldSelf.?central.orValue(false)
                      message: storage.storageClassName cannot be changed, except by moving to another pool
                  properties:
                    central:
                      description: Uses the pool that all namespaces share. The other storage fields then have no effect.
                      type: boolean
                    pool:
                      description: The name of a pool shared within this namespace. By default the table has its own pods.
                      type: string
                      minLength: 1
                      maxLength: 40
                      x-kubernetes-validations:
                        - rule: self.matches('^[a-z0-9]([a-z0-9-]*[a-z0-9])?$')
                          message: a pool's name consists of lower-case letters, digits and dashes
                    nodes:
                      description: The number of pods. A shared pool uses the largest value among its tables.
                      type: integer
                      minimum: 1
                      maximum: 100
                      default: 3
                    size:
                      description: The size of each volume, which can only grow. A shared pool uses the largest value among its tables.
                      type: string
                      maxLength: 20
                      default: 10Gi
                      x-kubernetes-validations:
                        - rule: isQuantity(self)
                          message: "storage.size must be a quantity, such as 20Gi"
                        - rule: "!isQuantity(self) || quantity(self).compareTo(quantity('64Mi')) >= 0"
                          message: storage.size must be 64Mi or more
                    storageClassName:
                      description: The class of the volumes. Defaults to the cluster's default class. Fixed for each pool.
                      type: string
                      minLength: 1
                      maxLength: 253
                    autoScaling:
                      description: Adds pods and expands volumes with the load. The fields nodes and size are the minimum.
                      type: object
                      x-kubernetes-validations:
                        - rule: "has(self.maxNodes) || has(self.maxSize)"
                          message: set maxNodes, maxSize or both
                      properties:
                        maxNodes:
                          description: The largest number of pods. By default no pods are added.
                          type: integer
                          minimum: 1
                          maximum: 100
                        maxSize:
                          description: The largest size of a volume. By default volumes are not expanded.
                          type: string
                          maxLength: 20
                          pattern: '^[1-9][0-9]*(\.[0-9]+)?[MGTP]i?$'
                        targetCores:
                          description: The average CPU use of a pod to aim for. Defaults to 0.6.
                          type: number
                          minimum: 0.01
                        targetRequests:
                          description: The average calls per second of a pod to aim for. By default they are ignored.
                          type: integer
                          minimum: 1
                        diskPercent:
                          description: The use of a volume above which the pool grows. Defaults to 70.
                          type: integer
                          minimum: 10
                          maximum: 90
                        dryRun:
                          description: Reports decisions without applying them.
                          type: boolean
                autoScaling:
                  description: Scales the provisioned capacity. Each entry is a target of Application Auto Scaling.
                  type: array
                  maxItems: 42
                  x-kubernetes-validations:
                    - rule: "self.all(a, self.exists_one(b, a.dimension == b.dimension && has(a.indexName) == has(b.indexName) && (!has(a.indexName) || a.indexName == b.indexName)))"
                      message: each dimension of a table or index can be listed only once
                  items:
                    type: object
                    required: [dimension, minCapacity, maxCapacity]
                    x-kubernetes-validations:
                      - rule: "self.minCapacity <= self.maxCapacity"
                        message: minCapacity must not exceed maxCapacity
                    properties:
                      dimension:
                        description: The capacity that is scaled.
                        type: string
                        maxLength: 5
                        enum: [Read, Write]
                      indexName:
                        description: The global index that is scaled. By default the table itself is.
                        type: string
                        minLength: 3
                        maxLength: 255
                      minCapacity:
                        description: The lowest capacity.
                        type: integer
                        format: int32
                        minimum: 1
                      maxCapacity:
                        description: The highest capacity.
                        type: integer
                        format: int32
                        minimum: 1
                      targetTracking:
                        description: Keeps the consumed capacity near a share of the provisioned capacity.
                        type: object
                        required: [targetValue]
                        properties:
                          targetValue:
                            description: The utilization in percent.
                            type: number
                            minimum: 10
                            maximum: 90
                          scaleInCooldown:
                            description: The seconds between two decreases.
                            type: integer
                            format: int32
                            minimum: 0
                          scaleOutCooldown:
                            description: The seconds after an increase in which only a larger one can follow.
                            type: integer
                            format: int32
                            minimum: 0
                          disableScaleIn:
                            description: Never decreases the capacity.
                            type: boolean
                      suspended:
                        description: Pauses parts of auto scaling.
                        type: object
                        properties:
                          scaleIn:
                            description: Pauses decreases by target tracking.
                            type: boolean
                          scaleOut:
                            description: Pauses increases by target tracking.
                            type: boolean
                          scheduled:
                            description: Skips scheduled actions.
                            type: boolean
                      scheduledActions:
                        description: Changes the bounds at given times.
                        type: array
                        maxItems: 200
                        x-kubernetes-list-type: map
                        x-kubernetes-list-map-keys: [name]
                        items:
                          type: object
                          required: [name, schedule]
                          properties:
                            name:
                              description: The name of the action.
                              type: string
                              maxLength: 256
                            schedule:
                              description: An at(...), rate(...) or cron(...) expression of Application Auto Scaling.
                              type: string
                              maxLength: 1600
                            timeZone:
                              description: An IANA time zone. Defaults to UTC.
                              type: string
                              maxLength: 64
                            startTime:
                              description: The action does not run before this time.
                              type: string
                              format: date-time
                            endTime:
                              description: The action does not run after this time.
                              type: string
                              format: date-time
                            minCapacity:
                              description: The new lowest capacity.
                              type: integer
                              format: int32
                              minimum: 1
                            maxCapacity:
                              description: The new highest capacity.
                              type: integer
                              format: int32
                              minimum: 1
                replicas:
                  description: The number of copies of each partition, on different nodes and spread over zones.
                  type: integer
                  minimum: 1
                  maximum: 5
                  default: 3
                partitions:
                  description: The initial partition count. Defaults to storage.nodes, or 1 in a shared pool. Immutable.
                  type: integer
                  minimum: 1
                  maximum: 1024
                zones:
                  description: The zones that may hold the table. Defaults to all.
                  type: array
                  minItems: 1
                  maxItems: 20
                  x-kubernetes-list-type: set
                  items: { type: string, minLength: 1, maxLength: 63 }
                resources:
                  description: The compute resources of each storage pod. They have no effect on the central pool.
                  type: object
                  properties:
                    requests:
                      description: The resources that are reserved for the pod.
                      type: object
                      maxProperties: 10
                      additionalProperties:
                        anyOf: [{ type: integer }, { type: string }]
                        x-kubernetes-int-or-string: true
                    limits:
                      description: The resources that the pod may use at most.
                      type: object
                      maxProperties: 10
                      additionalProperties:
                        anyOf: [{ type: integer }, { type: string }]
                        x-kubernetes-int-or-string: true
                restoreFrom:
                  description: The one source from which the table is created. Immutable.
                  type: object
                  minProperties: 1
                  maxProperties: 1
                  properties:
                    backup:
                      description: Restores a backup, given by name or arn.
                      type: object
                      x-kubernetes-validations:
                        - rule: has(self.name) != has(self.arn)
                          message: give either name, of a Backup resource, or arn
                      properties:
                        name:
                          description: The name of a Backup in the source's namespace.
                          type: string
                          minLength: 1
                          maxLength: 253
                        arn:
                          description: The ARN of a backup of a table in the source's namespace.
                          type: string
                          minLength: 37
                          maxLength: 1024
                        namespace:
                          description: The source's namespace, if it is another. Its Table must share it with this namespace.
                          type: string
                          maxLength: 63
                          pattern: '^[a-z0-9]([-a-z0-9]*[a-z0-9])?$'
                    pointInTime:
                      description: Restores an earlier state of a table with point-in-time recovery.
                      type: object
                      required: [tableName]
                      properties:
                        tableName:
                          description: The DynamoDB name of a table in the source's namespace.
                          type: string
                          minLength: 3
                          maxLength: 255
                        namespace:
                          description: The source's namespace, if it is another. Its Table must share it with this namespace.
                          type: string
                          maxLength: 63
                          pattern: '^[a-z0-9]([-a-z0-9]*[a-z0-9])?$'
                        time:
                          description: The time to restore. Defaults to the latest restorable time.
                          type: string
                          format: date-time
                          maxLength: 40
                    export:
                      description: Imports files from a bucket.
                      type: object
                      required: [bucket]
                      properties:
                        bucket:
                          description: The name of the bucket.
                          type: string
                          minLength: 1
                          maxLength: 255
                        prefix:
                          description: The key prefix of the files.
                          type: string
                          maxLength: 1024
                        format:
                          description: The format of the files.
                          type: string
                          enum: [DYNAMODB_JSON, ION, CSV]
                          default: DYNAMODB_JSON
                        compression:
                          description: The compression of the files.
                          type: string
                          enum: [GZIP, ZSTD, NONE]
                          default: GZIP
                deletionPolicy:
                  description: Whether the table, its pods and its volumes are kept when this resource is deleted.
                  type: string
                  enum: [Retain, Delete]
                  default: Retain
                paused:
                  description: While true, the operator only updates the status.
                  type: boolean
                  default: false
            status:
              description: The state that the operator last observed.
              type: object
              default: { observedGeneration: -1 }
              properties:
                observedGeneration:
                  description: The generation that this describes; -1 until the operator has seen the resource.
                  type: integer
                  format: int64
                conditions:
                  description: Ready, Reconciling, Stalled and more specific conditions.
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [type]
                  items:
                    type: object
                    required: [type, status, reason, message, lastTransitionTime]
                    properties:
                      type:
                        description: The name of the condition.
                        type: string
                        maxLength: 316
                      status:
                        description: Whether the condition holds.
                        type: string
                        enum: ['True', 'False', Unknown]
                      reason:
                        description: The cause, as one word in CamelCase.
                        type: string
                        minLength: 1
                        maxLength: 1024
                      message:
                        description: The cause, as a sentence.
                        type: string
                        maxLength: 32768
                      observedGeneration:
                        description: The generation for which the condition was computed.
                        type: integer
                        format: int64
                        minimum: 0
                      lastTransitionTime:
                        description: When the status of the condition last changed.
                        type: string
                        format: date-time
                tableName:
                  description: The name in the DynamoDB API.
                  type: string
                tableStatus:
                  description: The status in the DynamoDB API, or PENDING or DELETED if there is no table.
                  type: string
                tableArn:
                  description: The ARN of the table.
                  type: string
                tableId:
                  description: The unique ID of the table. A recreated table has a new one.
                  type: string
                billingMode:
                  description: The current billing mode.
                  type: string
                creationDateTime:
                  description: When the table was created.
                  type: string
                  format: date-time
                itemCount:
                  description: The number of items, refreshed about every five minutes.
                  type: integer
                  format: int64
                tableSizeBytes:
                  description: The size of all items in bytes.
                  type: integer
                  format: int64
                latestStreamArn:
                  description: The ARN of the newest stream.
                  type: string
                indexes:
                  description: The local and global indexes.
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [name]
                  items:
                    type: object
                    required: [name]
                    properties:
                      name:
                        description: The name of the index.
                        type: string
                      status:
                        description: The status of the index in the DynamoDB API.
                        type: string
                      backfilling:
                        description: Whether existing items are still being indexed.
                        type: boolean
                      itemCount:
                        description: The number of items, refreshed about every five minutes.
                        type: integer
                        format: int64
                      indexSizeBytes:
                        description: The size of the index in bytes.
                        type: integer
                        format: int64
                partitions:
                  description: The current number of partitions.
                  type: integer
                progress:
                  description: How far a large restore, an import or the build of a new index is. It changes at most every 30 seconds.
                  type: object
                  properties:
                    percent:
                      description: The finished share, from 0 to 100.
                      type: integer
                    remainingSeconds:
                      description: The time that the rest takes at the recent pace, if it is known.
                      type: integer
                      format: int64
                    summary:
                      description: Both figures as a short text, or what the job waits for.
                      type: string
                    updateTime:
                      description: When the figures were taken.
                      type: string
                      format: date-time
                replicas:
                  description: The replicas of the least healthy partition.
                  type: object
                  properties:
                    wanted:
                      description: The desired number of replicas.
                      type: integer
                    healthy:
                      description: The number of healthy replicas.
                      type: integer
                    summary:
                      description: Both numbers as healthy/wanted.
                      type: string
                zones:
                  description: The zones in which the pool has running nodes.
                  type: array
                  x-kubernetes-list-type: atomic
                  items: { type: string }
                zoneSummary:
                  description: The zones, separated by commas.
                  type: string
                storage:
                  description: The storage pods that hold the table.
                  type: object
                  properties:
                    pool:
                      description: The ID of the pool, as tavola status shows it.
                      type: string
                    statefulSet:
                      description: The name of the StatefulSet.
                      type: string
                    nodes:
                      description: The current number of pods.
                      type: integer
                    readyNodes:
                      description: The number of ready pods.
                      type: integer
                    selector:
                      description: The label selector of the pods.
                      type: string
                synced:
                  description: The settings on which resource and table last agreed, used to detect which side changed.
                  type: object
                  x-kubernetes-preserve-unknown-fields: true
                tableReplicas:
                  description: The other regions, whoever has added them.
                  type: array
                  x-kubernetes-list-type: atomic
                  items:
                    type: object
                    properties:
                      regionName:
                        description: The name of the region.
                        type: string
                      replicaStatus:
                        description: The status of that region in the DynamoDB API.
                        type: string
                syncedReplicas:
                  description: The regions of spec.tableReplicas that have had the table, with the overrides that were applied.
                  type: object
                  x-kubernetes-preserve-unknown-fields: true
    # Both versions have one schema, so Kubernetes converts between them.
    - name: v1alpha1
      served: true
      storage: false
      deprecated: true
      deprecationWarning: tavola.dev/v1alpha1 is deprecated. Change apiVersion to tavola.dev/v1beta1, which has the same fields.
      subresources: *subresources
      additionalPrinterColumns: *columns
      schema: *schema
