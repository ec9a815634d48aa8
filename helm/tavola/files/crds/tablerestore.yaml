apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: tablerestores.tavola.dev
spec:
  group: tavola.dev
  scope: Namespaced
  names:
    kind: TableRestore
    listKind: TableRestoreList
    plural: tablerestores
    singular: tablerestore
    categories: [tavola]
  versions:
    - name: v1beta1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - { name: Phase, type: string, jsonPath: .status.phase }
        - { name: Table, type: string, jsonPath: .spec.table }
        - { name: Processed, type: integer, jsonPath: .status.items.processed }
        - { name: Skipped, type: integer, jsonPath: .status.items.skipped }
        - { name: Arn, type: string, jsonPath: .status.bulkOperationArn, priority: 1 }
        - { name: Age, type: date, jsonPath: .metadata.creationTimestamp }
        - { name: Progress, type: string, jsonPath: .status.progress.summary }
      schema:
        openAPIV3Schema:
          description: Puts back the items of a table that changed in a period, while the table serves. It runs once.
          type: object
          required: [spec]
          properties:
            apiVersion: { type: string }
            kind: { type: string }
            metadata: { type: object }
            spec:
              description: The revert. It is immutable, and resources of one namespace with equal specs share one run.
              type: object
              required: [table, startBefore, revert]
              x-kubernetes-validations:
                - rule: self == oldSelf
                  message: the spec cannot be changed; make another TableRestore
                - rule: self.revert.from < self.revert.to
                  message: revert.from must be before revert.to
                - rule: self.revert.to < self.startBefore
                  message: startBefore must be after revert.to
                # The history lasts at most 35 days, and startBefore is at most one day ahead.
                - rule: self.startBefore - self.revert.from <= duration('864h')
                  message: startBefore must be within 36 days of revert.from; choose a time in the next 24 hours
              properties:
                table:
                  description: The name of a Table resource in the same namespace. It needs point-in-time recovery.
                  type: string
                  minLength: 1
                  maxLength: 253
                startBefore:
                  description: The revert never starts after this time, which is at most 24 hours after the resource's creation.
                  type: string
                  format: date-time
                  pattern: &time '^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d{1,9})?(Z|[+-]\d\d:\d\d)$'
                revert:
                  description: The changes to revert.
                  type: object
                  required: [from, to]
                  properties:
                    from:
                      description: The start of the period, with its zone, such as 2027-01-08T14:02:00Z.
                      type: string
                      format: date-time
                      pattern: *time
                    to:
                      description: The end of the period, which must have passed. A change at exactly this time stays.
                      type: string
                      format: date-time
                      pattern: *time
                    eventNames:
                      description: The kinds of changes to revert. Defaults to all.
                      type: array
                      x-kubernetes-list-type: set
                      minItems: 1
                      maxItems: 3
                      items: { type: string, enum: [INSERT, MODIFY, REMOVE] }
                    filterExpression:
                      description: Only the items that match this filter are reverted.
                      type: string
                      minLength: 1
                      maxLength: 4096
                    expressionAttributeNames:
                      description: The attribute names of the filter, by placeholder.
                      type: object
                      maxProperties: 100
                      additionalProperties: { type: string, maxLength: 255 }
                    expressionAttributeValues:
                      description: The values of the filter as a text in DynamoDB JSON, such as '{":v":{"N":"412"}}'.
                      type: string
                      minLength: 1
                      maxLength: 8192
                    onConflict:
                      description: Whether an item that has changed since the period is skipped, merged by attribute or overwritten.
                      type: string
                      enum: [Skip, Merge, Overwrite]
                      default: Skip
                    maxWriteRequestUnits:
                      description: The most write units that the revert uses per second.
                      type: integer
                      format: int64
                      minimum: 1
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
                phase:
                  description: Pending, Collecting, Writing or Cancelling, and finally Completed, Incomplete, Cancelled, Failed or Expired.
                  type: string
                failure:
                  description: Why the phase is Failed.
                  type: object
                  properties:
                    reason:
                      description: The cause, as one word in CamelCase.
                      type: string
                    message:
                      description: The cause, as a sentence.
                      type: string
                tableId:
                  description: The unique ID of the table. A recreated table has a new one.
                  type: string
                bulkOperationArn:
                  description: The ARN with which the API describes the revert and lists its skipped items.
                  type: string
                startTime:
                  description: When the revert started. That is before the creation of a resource that was created again.
                  type: string
                  format: date-time
                endTime:
                  description: When the revert ended.
                  type: string
                  format: date-time
                progress:
                  description: How far the revert is. Within a phase, it changes at most every 30 seconds, and so do the counts.
                  type: object
                  properties:
                    percent:
                      description: The finished share, from 0 to 100. Collecting is the first half, and writing the second.
                      type: integer
                    summary:
                      description: That share as a short text.
                      type: string
                    updateTime:
                      description: When the figures were taken.
                      type: string
                      format: date-time
                changes:
                  description: The selected items by their change in the period, once they are collected.
                  type: object
                  properties:
                    inserted:
                      description: The items that the period inserted.
                      type: integer
                      format: int64
                    modified:
                      description: The items that the period modified.
                      type: integer
                      format: int64
                    removed:
                      description: The items that the period removed.
                      type: integer
                      format: int64
                items:
                  description: What the revert has done with the selected items.
                  type: object
                  properties:
                    processed:
                      description: The sum of the other counts.
                      type: integer
                      format: int64
                    reverted:
                      description: The items that were put back.
                      type: integer
                      format: int64
                    merged:
                      description: The items that were merged with a later write.
                      type: integer
                      format: int64
                    overwritten:
                      description: The items whose later write was overwritten.
                      type: integer
                      format: int64
                    unchanged:
                      description: The items that already were as before the period.
                      type: integer
                      format: int64
                    expired:
                      description: The removed items that were left out because their time to live has passed.
                      type: integer
                      format: int64
                    skipped:
                      description: The items that were not put back, or only in part.
                      type: integer
                      format: int64
                undo:
                  description: The period whose revert undoes this one. It appears at the end, if anything was written.
                  type: object
                  properties:
                    from:
                      description: The start of that period.
                      type: string
                      format: date-time
                    to:
                      description: The end of that period.
                      type: string
                      format: date-time
