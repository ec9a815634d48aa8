/** Downloads and uploads files, and exports the table to a bucket. */
import { useEffect, useRef, useState } from 'preact/hooks'
import { FILE_FORMATS, type Progress, readAll, saveItems, type Transfer } from '../../api/files.ts'
import { dateTime, number } from '../../model/format.ts'
import type { FormValues, Table } from '../../model/types.ts'
import { Button, Form, Select } from '../../ui/controls.tsx'
import { RequestButton } from '../../ui/dialog.tsx'
import { useAction, useClient, useLoad } from '../../ui/hooks.ts'
import { type Progress as ExportProgress, ProgressBar } from '../../ui/job-progress.tsx'
import { Await, Card, Failure, Grid } from '../../ui/layout.tsx'
import type { TabProps } from '../../ui/tab-props.ts'
import { BucketFields, EXPORT_FORMATS, JobState, SHOWN_JOBS } from '../backups/imports.tsx'
import { UploadButton } from '../items/upload-button.tsx'

type Export = ExportProgress & {
  ExportArn: string
  ExportStatus: string
  S3Bucket: string
  S3Prefix?: string
  ExportManifest?: string
  ExportType?: string
  StartTime: number
  ItemCount?: number
  FailureMessage?: string
}

export function TransferTab({ table, onChange }: TabProps) {
  return (
    <>
      <div class="columns">
        <Card title="Download a file" note="The browser scans the table, so the file is not a snapshot.">
          <DownloadForm table={table} />
        </Card>
        <Card title="Upload a file" note="You see its columns and types before anything is written.">
          <p>
            CSV as spreadsheets save it, plain JSON or DynamoDB JSON: a list of items, one item per line, the output of
            a scan, or a file for batch-write-item.
          </p>
          <div class="actions">
            <UploadButton table={table} onChange={onChange} />
          </div>
        </Card>
      </div>
      <Exports table={table} />
    </>
  )
}

async function download(transfer: Transfer, { format }: FormValues): Promise<void> {
  const { table } = transfer
  const scan = { operation: 'Scan', input: { TableName: table.TableName, ConsistentRead: true } }
  saveItems(table, await readAll(transfer, scan), format!)
}

function DownloadForm({ table }: { table: Table }) {
  const client = useClient()
  const action = useAction()
  const [progress, report] = useState<Progress>()
  const controller = useRef<AbortController>()
  useEffect(() => () => controller.current?.abort(), [])
  function start(values: FormValues): Promise<void> {
    controller.current = new AbortController()
    report(undefined)
    return download({ client, table, report, signal: controller.current.signal }, values)
  }
  return (
    <Form onSubmit={values => action.run(() => start(values))}>
      {() => (
        <>
          <Select label="File format" name="format" options={FILE_FORMATS} />
          <div class="actions">
            <Button type="submit" aria-disabled={action.isBusy}>
              Download
            </Button>
            {action.isBusy && (
              <Button onClick={() => controller.current!.abort(new Error('The download was stopped.'))}>Stop</Button>
            )}
            {progress && <progress aria-label="Download" value={progress.fraction} />}
            <span role="status" aria-busy={action.isBusy}>
              {progress?.text}
            </span>
          </div>
          {action.isBusy && <small>Leaving this tab stops the download.</small>}
          <Failure error={action.error} />
        </>
      )}
    </Form>
  )
}

/** Returns the folder that an import needs, once a full export has completed. */
function dataPrefix({ ExportManifest, ExportType, S3Prefix }: Export): string | undefined {
  return ExportManifest && ExportType !== 'INCREMENTAL_EXPORT' ? ExportManifest.replace(/[^/]*$/, 'data/') : S3Prefix
}

/** This is an estimate, because the table may have had more or fewer items at the time of the export. */
function fractionOf({ ExportType, ItemCount }: Export, table: Table): number | undefined {
  const isKnown = ExportType !== 'INCREMENTAL_EXPORT' && ItemCount && ItemCount <= table.ItemCount
  return isKnown ? ItemCount / table.ItemCount : undefined
}

function Exports({ table }: { table: Table }) {
  const { TableArn } = table
  const client = useClient()
  async function describe(ExportArn: string): Promise<Export> {
    const { ExportDescription: job } = await client.call<{ ExportDescription: Export }>('DescribeExport', { ExportArn })
    if (job.ExportStatus !== 'IN_PROGRESS') return job
    // During an upgrade, the server that answers may lack this route.
    const progress = await client.request<object>('/export-progress', { query: { ExportArn } }).catch(() => ({}))
    return { ...job, ...progress }
  }
  async function list(): Promise<Export[]> {
    const all = await client.list<Export>('ListExports', { TableArn }, 'ExportSummaries')
    // The ID in an export's ARN begins with its time.
    return Promise.all(
      all
        .map(job => job.ExportArn)
        .sort()
        .reverse()
        .slice(0, SHOWN_JOBS)
        .map(describe),
    )
  }
  const jobs = useLoad(list, [], all => all.some(job => job.ExportStatus === 'IN_PROGRESS') && 1500)
  const create = (
    <RequestButton
      title="Export to a bucket"
      verb="Export"
      operation="ExportTableToPointInTime"
      onDone={jobs.reload}
      input={({ bucket, prefix, format }) => ({
        TableArn,
        S3Bucket: bucket,
        S3Prefix: prefix || undefined,
        ExportFormat: format,
      })}
    >
      <BucketFields />
      <Select label="Format" name="format" options={EXPORT_FORMATS} />
    </RequestButton>
  )
  return (
    <Card
      title="Exports"
      note="The server writes a snapshot of any size. This needs point-in-time recovery, under Backups."
      actions={create}
    >
      <Await loaded={jobs}>
        {rows => (
          <Grid
            label="Exports"
            rows={rows}
            empty="There are no exports."
            columns={[
              ['Bucket', job => job.S3Bucket],
              ['Prefix', dataPrefix],
              [
                'State',
                job => (
                  <JobState state={job.ExportStatus} failure={job.FailureMessage}>
                    <ProgressBar label="In progress" job={job} estimate={fractionOf(job, table)} />
                  </JobState>
                ),
              ],
              ['Started', job => dateTime(job.StartTime)],
              ['Items', job => (job.ItemCount === undefined ? '–' : number(job.ItemCount)), 'right'],
            ]}
          />
        )}
      </Await>
    </Card>
  )
}
