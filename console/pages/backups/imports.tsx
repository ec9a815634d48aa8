/** Imports from buckets. Each one creates a table. */
import type { ComponentChildren } from 'preact'
import { bytes, dateTime, number } from '../../model/format.ts'
import { createTableInput } from '../../model/table-requests.ts'
import type { FormValues } from '../../model/types.ts'
import { Input, Row, Select } from '../../ui/controls.tsx'
import { RequestButton } from '../../ui/dialog.tsx'
import { tableLink, useClient, useLoad } from '../../ui/hooks.ts'
import { JobProgress } from '../../ui/job-progress.tsx'
import { Await, Grid, PageHeader, State } from '../../ui/layout.tsx'
import { KeyFields, NameField } from '../../ui/table-fields.tsx'

type Import = {
  ImportArn: string
  ImportStatus: string
  TableCreationParameters: { TableName: string }
  S3BucketSource: { S3Bucket: string; S3KeyPrefix?: string }
  StartTime: number
  ProcessedSizeBytes?: number
  ImportedItemCount?: number
  ErrorCount?: number
  FailureMessage?: string
}

export const EXPORT_FORMATS = { DYNAMODB_JSON: 'DynamoDB JSON', ION: 'Ion' }
export const SHOWN_JOBS = 25
const DELIMITERS = { ',': 'Comma', ';': 'Semicolon', '\t': 'Tab', '|': 'Vertical bar', ':': 'Colon', ' ': 'Space' }

export function ImportsPage() {
  const client = useClient()
  const describe = async ({ ImportArn }: Import) =>
    (await client.call<{ ImportTableDescription: Import }>('DescribeImport', { ImportArn })).ImportTableDescription
  async function list(): Promise<Import[]> {
    const all = await client.list<Import>('ListImports', {}, 'ImportSummaryList')
    return Promise.all(
      all
        .sort((a, b) => b.StartTime - a.StartTime)
        .slice(0, SHOWN_JOBS)
        .map(describe),
    )
  }
  const imports = useLoad(list, [], all => all.some(job => job.ImportStatus === 'IN_PROGRESS') && 1500)
  return (
    <>
      <PageHeader
        title="Imports"
        note="An import creates a table from files in a bucket. To upload a file instead, open a table."
      >
        <RequestButton
          title="Import from a bucket"
          verb="Import"
          look="primary"
          operation="ImportTable"
          input={importInput}
          onDone={imports.reload}
        >
          {values => <ImportFields isCsv={values.format === 'CSV'} />}
        </RequestButton>
      </PageHeader>
      <div class="card">
        <Await loaded={imports}>
          {rows => (
            <Grid
              label="Imports"
              rows={rows}
              empty="There are no imports."
              columns={[
                [
                  'Table',
                  ({ TableCreationParameters: { TableName } }) => <a href={tableLink(TableName)}>{TableName}</a>,
                ],
                ['Source', ({ S3BucketSource: source }) => `${source.S3Bucket}/${source.S3KeyPrefix ?? ''}`],
                [
                  'State',
                  ({ ImportArn, ImportStatus, FailureMessage }) => (
                    <JobState state={ImportStatus} failure={FailureMessage}>
                      <JobProgress label="In progress" path="/import-progress" query={{ ImportArn }} />
                    </JobState>
                  ),
                ],
                ['Started', job => dateTime(job.StartTime)],
                ['Read', job => bytes(job.ProcessedSizeBytes ?? 0), 'right'],
                ['Items', job => number(job.ImportedItemCount ?? 0), 'right'],
                ['Errors', job => number(job.ErrorCount ?? 0), 'right'],
              ]}
            />
          )}
        </Await>
      </div>
    </>
  )
}

function ImportFields({ isCsv }: { isCsv: boolean }) {
  return (
    <>
      <BucketFields />
      <Row>
        <Select label="Format" name="format" options={{ ...EXPORT_FORMATS, CSV: 'CSV' }} />
        {isCsv && <Select label="Delimiter" name="delimiter" options={DELIMITERS} />}
        <Select label="Compression" name="compression" options={{ NONE: 'None', GZIP: 'gzip', ZSTD: 'zstd' }} />
      </Row>
      <small>To import an export, choose gzip and the prefix from its table's list of exports.</small>
      <NameField label="Name of the new table" />
      <KeyFields initial="id" />
    </>
  )
}

export function BucketFields() {
  return (
    <>
      <Row>
        <Input label="Bucket" name="bucket" required />
        <Input label="Prefix" name="prefix" placeholder="Optional" />
      </Row>
      <small>The bucket must exist. Without S3, it is a folder on the server, by default data/buckets/NAME.</small>
    </>
  )
}

/** The children are shown while the job is in progress. */
export function JobState({
  state,
  failure,
  children,
}: {
  state: string
  failure?: string
  children: ComponentChildren
}) {
  return (
    <>
      <State state={state} /> {state === 'IN_PROGRESS' && children}
      {failure && <p class="wrap">{failure}</p>}
    </>
  )
}

function importInput(values: FormValues) {
  return {
    S3BucketSource: { S3Bucket: values.bucket, S3KeyPrefix: values.prefix || undefined },
    InputFormat: values.format,
    InputFormatOptions: values.delimiter ? { Csv: { Delimiter: values.delimiter } } : undefined,
    InputCompressionType: values.compression,
    TableCreationParameters: createTableInput(values),
  }
}
