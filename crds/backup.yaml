apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: backups.tavola.dev
spec:
  group: tavola.dev
  scope: Namespaced
  names:
    kind: Backup
    listKind: BackupList
    plural: backups
    singular: backup
    shortNames: [tbk]
    categories: [tavola]
  versions:
    - name: v1beta1
      served: true
      storage: true
      subresources: &subresources
        status: {}
      additionalPrinterColumns: &columns
        - { name: Status, type: string, jsonPath: .status.backupStatus }
        - { name: Table, type: string, jsonPath: .spec.table }
        - { name: Size, type: integer, jsonPath: .status.backupSizeBytes }
        - { name: Policy, type: string, jsonPath: .spec.deletionPolicy, priority: 1 }
        - { name: Arn, type: string, jsonPath: .status.backupArn, priority: 1 }
        - { name: Age, type: date, jsonPath: .metadata.creationTimestamp }
        - { name: Progress, type: string, jsonPath: .status.progress.summary }
      schema: &schema
        openAPIV3Schema:
          description: A single on-demand backup of a table.
          type: object
          required: [spec]
          properties:
            apiVersion: { type: string }
            kind: { type: string }
            metadata: { type: object }
            spec:
              description: The desired state.
              type: object
              x-kubernetes-validations:
                - rule: has(self.table) != has(self.tableName)
                  message: set exactly one of table and tableName
                - rule: "!has(oldSelf.tableName) || has(self.tableName) && self.tableName == oldSelf.tableName"
                  message: tableName cannot be changed; make another Backup
                - rule: "!has(oldSelf.table) || has(self.table) && self.table == oldSelf.table"
                  message: table cannot be changed; make another Backup
                  fieldPath: .table
                - rule: has(self.backupName) == has(oldSelf.backupName) && (!has(self.backupName) || self.backupName ==
                    oldSelf.backupName)
                  message: backupName cannot be changed; make another Backup
              properties:
                table:
                  description: The name of a Table resource in the same namespace. Immutable.
                  type: string
                  minLength: 1
                  maxLength: 253
                tableName:
                  description: Instead of table, the DynamoDB name of a table of this namespace. Immutable.
                  type: string
                  minLength: 3
                  maxLength: 255
                backupName:
                  description: The name of the backup in the DynamoDB API. Defaults to the resource's name. Immutable.
                  type: string
                  minLength: 3
                  maxLength: 255
                  pattern: '^[a-zA-Z0-9_.-]+$'
                deletionPolicy:
                  description: Whether the backup is kept or deleted when this resource is deleted.
                  type: string
                  enum: [Retain, Delete]
                  default: Retain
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
                backupStatus:
                  description: PENDING, CREATING, AVAILABLE or FAILED.
                  type: string
                backupArn:
                  description: The ARN of the backup.
                  type: string
                progress:
                  description: How far a large backup is. It changes at most every 30 seconds.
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
                backupSizeBytes:
                  description: The size of the backup in bytes.
                  type: integer
                  format: int64
                backupCreationDateTime:
                  description: When the backup was started.
                  type: string
                  format: date-time
                tableArn:
                  description: The ARN of the table.
                  type: string
                tableId:
                  description: The unique ID of the table. A recreated table has a new one.
                  type: string
    # Both versions have one schema, so Kubernetes converts between them.
    - name: v1alpha1
      served: true
      storage: false
      deprecated: true
      deprecationWarning: tavola.dev/v1alpha1 is deprecated. Change apiVersion to tavola.dev/v1beta1, which has the same fields.
      subresources: *subresources
      additionalPrinterColumns: *columns
      schema: *schema
