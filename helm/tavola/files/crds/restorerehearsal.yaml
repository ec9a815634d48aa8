apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: restorerehearsals.tavola.dev
spec:
  group: tavola.dev
  scope: Namespaced
  names:
    kind: RestoreRehearsal
    listKind: RestoreRehearsalList
    plural: restorerehearsals
    singular: restorerehearsal
    categories: [tavola]
  versions:
    - name: v1beta1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - { name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status' }
        - { name: Backup, type: string, jsonPath: .status.last.backup }
        - { name: Items, type: integer, jsonPath: .status.last.restoredItems }
        - { name: Seconds, type: integer, jsonPath: .status.last.seconds }
        - { name: Last, type: date, jsonPath: .status.last.startTime }
        - { name: Age, type: date, jsonPath: .metadata.creationTimestamp }
        - { name: Progress, type: string, jsonPath: .status.progress.summary }
      schema:
        openAPIV3Schema:
          description: Restores a backup to a temporary table, compares it, deletes it and reports the result.
          type: object
          required: [spec]
          properties:
            spec:
              description: The desired state.
              type: object
              x-kubernetes-validations:
                - rule: has(self.backup) != has(self.scheduledBackup)
                  message: set exactly one of backup and scheduledBackup
              properties:
                backup:
                  description: The name of a Backup in this namespace, which is restored once.
                  type: string
                  minLength: 1
                  maxLength: 253
                scheduledBackup:
                  description: The name of a ScheduledBackup in this namespace, whose newest backup is restored
                    repeatedly.
                  type: string
                  minLength: 1
                  maxLength: 253
                intervalHours:
                  description: The minimum time from a passed run to the next. With 0, each new backup is restored.
                  type: integer
                  minimum: 0
                  default: 168
                timeoutMinutes:
                  description: The time after which an unfinished restore counts as failed.
                  type: integer
                  minimum: 1
                  default: 720
                tolerancePercent:
                  description: How much item count and size may differ, because writes continue while a backup
                    starts.
                  type: number
                  minimum: 0
                  maximum: 100
                  default: 1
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
                current:
                  description: The run in progress, until its table is deleted.
                  type: object
                  properties:
                    backup:
                      description: The name of the Backup.
                      type: string
                    table:
                      description: The name of the temporary Table.
                      type: string
                    startTime:
                      description: When the run began.
                      type: string
                      format: date-time
                    generation:
                      description: The generation of the spec for which the run began.
                      type: integer
                      format: int64
                progress:
                  description: How far the restore of a large backup is. It changes at most every 30 seconds.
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
                last:
                  description: The latest result.
                  type: object
                  properties:
                    backup:
                      description: The name of the Backup.
                      type: string
                    table:
                      description: The name of the temporary Table.
                      type: string
                    startTime:
                      description: When the run began.
                      type: string
                      format: date-time
                    generation:
                      description: The generation of the spec for which the run began.
                      type: integer
                      format: int64
                    passed:
                      description: Whether the restored table matched the backup.
                      type: boolean
                    message:
                      description: The result, as a sentence.
                      type: string
                    seconds:
                      description: The duration of the restore.
                      type: integer
                    expectedItems:
                      description: The item count that the backup recorded.
                      type: integer
                      format: int64
                    restoredItems:
                      description: The item count of the restored table.
                      type: integer
                      format: int64
