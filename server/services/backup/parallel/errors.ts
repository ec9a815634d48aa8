/** The errors that keep their class between a thread, an API server and the controller. */
import { Aborted } from '../../../base/async/signal.ts'
import type { ErrorClass } from '../../../cluster/jobs/parallel/records.ts'
import { WorkLost } from '../../../engine/detached/errors.ts'
import { Interrupted, NotLeading } from '../../../engine/replica/errors.ts'
import { KeyUnavailable, NotAuthentic } from '../../../ports/encryption/errors.ts'
import { MetadataUnavailable } from '../../../ports/metadata/metadata.ts'
import { BucketDenied, BucketMissing, NameRefused, ObjectMissing } from '../../../ports/objects/objects.ts'
import { NoExportKey } from '../encryption.ts'
import { NotUnicode } from '../formats/ion-writer.ts'
import { FileRefused } from '../formats/lines.ts'
import { InputChanged } from '../planned-files.ts'
import { Damaged } from '../snapshots/verified-objects.ts'

/** Those that end a job come first. */
export const JOB_ERRORS: ErrorClass[] = [
  ...[Damaged, InputChanged, NotUnicode, NoExportKey, NameRefused, BucketMissing, BucketDenied, WorkLost],
  ...[FileRefused, ObjectMissing, NotAuthentic, KeyUnavailable, MetadataUnavailable, NotLeading, Interrupted, Aborted],
]
