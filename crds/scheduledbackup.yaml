apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: scheduledbackups.tavola.dev
spec:
  group: tavola.dev
  scope: Namespaced
  names:
    kind: ScheduledBackup
    listKind: ScheduledBackupList
    plural: scheduledbackups
    singular: scheduledbackup
    shortNames: [tsb]
    categories: [tavola]
  versions:
    - name: v1beta1
      served: true
      storage: true
      subresources: &subresources
        status: {}
      additionalPrinterColumns: &columns
        - { name: Schedule, type: string, jsonPath: .spec.schedule }
        - { name: Table, type: string, jsonPath: .spec.table }
        - { name: Suspended, type: boolean, jsonPath: .spec.suspend }
        - { name: Kept, type: integer, jsonPath: .status.kept }
        - { name: Last, type: date, jsonPath: .status.lastScheduleTime }
        - { name: Next, type: string, jsonPath: .status.nextScheduleTime, priority: 1 }
        - { name: Age, type: date, jsonPath: .metadata.creationTimestamp }
      schema: &schema
        openAPIV3Schema:
          description: Creates Backups of a table on a schedule and deletes expired ones.
          type: object
          required: [spec]
          x-kubernetes-validations:
            - rule: size(self.metadata.name) <= 52
              message: the name can have at most 52 characters, because each Backup appends a timestamp
          properties:
            apiVersion: { type: string }
            kind: { type: string }
            metadata: { type: object }
            spec:
              description: The desired state.
              type: object
              required: [table, schedule]
              x-kubernetes-validations:
                - rule: self.table == oldSelf.table
                  message: table cannot be changed; make another ScheduledBackup
                  fieldPath: .table
              properties:
                table:
                  description: The name of a Table resource in the same namespace. Immutable.
                  type: string
                  minLength: 1
                  maxLength: 253
                schedule:
                  description: Five cron fields (minute, hour, day, month, weekday), or @hourly, @daily, @weekly, @monthly or @yearly.
                  type: string
                  maxLength: 100
                  x-kubernetes-validations:
                    - rule: self in ['@hourly', '@daily', '@weekly', '@monthly', '@yearly'] || self.matches('^[^ @]+( [^ @]+){4}$')
                      message: 'a schedule has five fields of cron with single spaces between them, such as "30 2 * * *", or is one of
                        @hourly, @daily, @weekly, @monthly, @yearly'
                timeZone:
                  description: The time zone of the schedule, such as Europe/Vienna.
                  type: string
                  maxLength: 64
                  default: UTC
                suspend:
                  description: While true, no backups are created.
                  type: boolean
                  default: false
                deadlineMinutes:
                  description: The time in which a Backup must become available, or BackupsLate is set. Defaults to
                    60.
                  type: integer
                  minimum: 1
                retention:
                  description: Limits the backups that are kept. The newest available one is always kept.
                  type: object
                  minProperties: 1
                  properties:
                    count:
                      description: The maximum number of available backups.
                      type: integer
                      minimum: 1
                      maximum: 1000
                    days:
                      description: The maximum age in days.
                      type: integer
                      minimum: 1
                      maximum: 36500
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
                lastScheduleTime:
                  description: When a backup was last due.
                  type: string
                  format: date-time
                nextScheduleTime:
                  description: When the next backup is due.
                  type: string
                  format: date-time
                lastBackup:
                  description: The name of the newest Backup.
                  type: string
                kept:
                  description: The number of Backups of this schedule.
                  type: integer
    # Both versions have one schema, so Kubernetes converts between them.
    - name: v1alpha1
      served: true
      storage: false
      deprecated: true
      deprecationWarning: tavola.dev/v1alpha1 is deprecated. Change apiVersion to tavola.dev/v1beta1, which has the same fields.
      subresources: *subresources
      additionalPrinterColumns: *columns
      schema: *schema
