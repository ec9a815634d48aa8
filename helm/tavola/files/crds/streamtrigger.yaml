apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: streamtriggers.tavola.dev
spec:
  group: tavola.dev
  scope: Namespaced
  names:
    kind: StreamTrigger
    listKind: StreamTriggerList
    plural: streamtriggers
    singular: streamtrigger
    shortNames: [trigger]
    categories: [tavola]
  versions:
    - name: v1beta1
      served: true
      storage: true
      subresources: &subresources
        status: {}
      additionalPrinterColumns: &columns
        - { name: Table, type: string, jsonPath: .spec.tableName }
        - { name: Target, type: string, jsonPath: .spec.target }
        - { name: State, type: string, jsonPath: .status.state }
        - { name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status' }
        - { name: Lag, type: string, jsonPath: .status.lag }
        - { name: Last Result, type: string, jsonPath: .status.lastResult }
        - { name: Age, type: date, jsonPath: .metadata.creationTimestamp }
      schema: &schema
        openAPIV3Schema:
          description: Delivers the changes of a table to a function, a URL or a NATS subject.
          type: object
          required: [spec]
          properties:
            spec:
              description: The desired state.
              type: object
              required: [tableName, target]
              x-kubernetes-validations:
                - rule: self.tableName == oldSelf.tableName
                  message: the table of a trigger can not be changed
                - rule: self.startingPosition == oldSelf.startingPosition
                  message: the starting position of a trigger can not be changed
              properties:
                tableName:
                  description: The DynamoDB name of a table of this namespace. Immutable.
                  type: string
                  minLength: 3
                  maxLength: 255
                  pattern: ^[a-zA-Z0-9_.-]+$
                target:
                  description: A function name, nats:subject, or a URL with the optional prefix cloudevents+ or cloudevents-binary+.
                  type: string
                  minLength: 1
                  maxLength: 2048
                enabled:
                  description: While false, delivery pauses and keeps its position.
                  type: boolean
                  default: true
                startingPosition:
                  description: Whether delivery starts at the oldest change or at the creation of this resource. Immutable.
                  type: string
                  enum: [TRIM_HORIZON, LATEST]
                  default: LATEST
                batchSize:
                  description: The maximum number of records per call.
                  type: integer
                  minimum: 1
                  maximum: 10000
                  default: 100
                batchingWindowSeconds:
                  description: How long to wait for a batch to fill.
                  type: integer
                  minimum: 0
                  maximum: 300
                  default: 0
                parallelizationFactor:
                  description: The number of concurrent batches per shard. Changes of one item stay in order.
                  type: integer
                  minimum: 1
                  maximum: 10
                  default: 1
                maximumRecordAgeSeconds:
                  description: Older records are discarded; -1 means no limit.
                  type: integer
                  default: -1
                  maximum: 604800
                  x-kubernetes-validations:
                    - rule: self == -1 || self >= 60
                      message: it is -1, for no limit, or at least 60
                maximumRetryAttempts:
                  description: A batch is discarded after this many retries; -1 means no limit.
                  type: integer
                  minimum: -1
                  maximum: 10000
                  default: -1
                bisectBatchOnFunctionError:
                  description: Splits a failed batch in two before retrying.
                  type: boolean
                  default: false
                tumblingWindowSeconds:
                  description: The length of the windows in which calls pass on state; 0 disables them.
                  type: integer
                  minimum: 0
                  maximum: 900
                  default: 0
                reportBatchItemFailures:
                  description: Lets the target name the records that failed.
                  type: boolean
                  default: false
                filters:
                  description: JSON patterns. Only records that match one are delivered; without patterns, all are.
                  type: array
                  maxItems: 10
                  items: { type: string, maxLength: 4096 }
                onFailure:
                  description: A target that is notified of discarded batches.
                  type: string
                  maxLength: 2048
                limits:
                  description: Limits on the calls to the target.
                  type: object
                  properties:
                    maximumConcurrency:
                      description: The maximum number of concurrent calls.
                      type: integer
                      minimum: 1
                      maximum: 1000
                    invocationsPerSecond:
                      description: The maximum rate of calls.
                      type: number
                      minimum: 0.01
                      maximum: 100000
                    timeoutSeconds:
                      description: The time after which a call counts as failed.
                      type: integer
                      minimum: 1
                      maximum: 290
                signing:
                  description: Signs calls with this key instead of the installation's default key.
                  type: object
                  required: [secretRef]
                  properties:
                    secretRef:
                      description: A Secret in this namespace with the key secret and, for Signature Version 4, keyId.
                      type: object
                      required: [name]
                      properties:
                        name:
                          description: The name of the Secret.
                          type: string
                          minLength: 1
                          maxLength: 253
            status:
              description: The state that the operator last observed.
              type: object
              default: { observedGeneration: -1 }
              properties:
                observedGeneration:
                  description: The generation that this describes; -1 until the operator has seen the resource.
                  type: integer
                  format: int64
                uuid:
                  description: The ID of the event source mapping.
                  type: string
                streamArn:
                  description: The ARN of the stream being delivered.
                  type: string
                state:
                  description: The state of the event source mapping.
                  type: string
                lag:
                  description: The age of the oldest change being delivered.
                  type: string
                lastResult:
                  description: OK, or the problem with the last call.
                  type: string
                filteredRecords:
                  description: The number of records that the mapping has dropped because they matched no filter.
                  type: integer
                  format: int64
                conditions:
                  description: Ready, Reconciling, Stalled and more specific conditions.
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [type]
                  items:
                    type: object
                    required: [type, status]
                    properties:
                      type:
                        description: The name of the condition.
                        type: string
                      status:
                        description: Whether the condition holds.
                        type: string
                        enum: ['True', 'False', Unknown]
                      reason:
                        description: The cause, as one word in CamelCase.
                        type: string
                      message:
                        description: The cause, as a sentence.
                        type: string
                      observedGeneration:
                        description: The generation for which the condition was computed.
                        type: integer
                        format: int64
                      lastTransitionTime:
                        description: When the status of the condition last changed.
                        type: string
                        format: date-time
    # Both versions have one schema, so Kubernetes converts between them.
    - name: v1alpha1
      served: true
      storage: false
      deprecated: true
      deprecationWarning: tavola.dev/v1alpha1 is deprecated. Change apiVersion to tavola.dev/v1beta1, which has the same fields.
      subresources: *subresources
      additionalPrinterColumns: *columns
      schema: *schema
