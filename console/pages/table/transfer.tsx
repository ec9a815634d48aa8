/** Downloads and uploads files, and exports the table to a bucket. */
import { useEffect, useRef, useState } from 'preact/hooks'
import { exportFile, importFile, type Progress, type Transfer } from '../../api/files.ts'
import { dateTime, number } from '../../model/format.ts'
import type { FormValues, Table } from '../../model/types.ts'
import { Button, Checkbox, Form, Input, Select } from '../../ui/controls.tsx'
import { RequestButton } from '../../ui/dialog.tsx'
import { useAction, useClient, useLoad } from '../../ui/hooks.ts'
import { Await, Card, type Children, Failure, Grid } from '../../ui/layout.tsx'
import { BucketFields, EXPORT_FORMATS, JobState, SHOWN_JOBS } from '../imports.tsx'
import type { TabProps } from './page.tsx'

type Export = {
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
type Work = (transfer: Transfer, values: FormValues, form: HTMLFormElement) => Promise<void>

const FILE_FORMATS = { jsonl: 'DynamoDB JSON lines, with exact types', csv: 'CSV, for spreadsheets' }

export function TransferTab({ table, onChange }: TabProps) {
  const upload: Work = (transfer, { overwrite }, form) =>
    importFile(transfer, new FormData(form).get('file') as File, Boolean(overwrite)).finally(onChange)
  return (
    <>
      <div class="columns">
        <Card title="Download a file" note="The browser scans the table, so the file is not a snapshot.">
          <TransferForm table={table} verb="Download" work={download}>
            <Select label="File format" name="format" options={FILE_FORMATS} />
          </TransferForm>
        </Card>
        <Card title="Upload a file" note="DynamoDB JSON: one item per line, a list, or the output of a scan.">
          <TransferForm table={table} verb="Upload" work={upload}>
            <Input label="File" name="file" type="file" required />
            <Checkbox label="Overwrite existing items" name="overwrite" />
          </TransferForm>
        </Card>
      </div>
      <Exports table={table} />
    </>
  )
}

async function download(transfer: Transfer, { format }: FormValues): Promise<void> {
  const href = URL.createObjectURL(await exportFile(transfer, format!))
  Object.assign(document.createElement('a'), { href, download: `${transfer.table.TableName}.${format}` }).click()
  setTimeout(() => URL.revokeObjectURL(href), 60_000)
}

function TransferForm({ table, verb, work, children }: Children & { table: Table; verb: string; work: Work }) {
  const client = useClient()
  const action = useAction()
  const [progress, report] = useState<Progress>()
  const controller = useRef<AbortController>()
  useEffect(() => () => controller.current?.abort(), [])
  function start(values: FormValues, form: HTMLFormElement): Promise<void> {
    controller.current = new AbortController()
    report(undefined)
    return work({ client, table, report, signal: controller.current.signal }, values, form)
  }
  return (
    <Form onSubmit={(values, form) => action.run(() => start(values, form))}>
      {() => (
        <>
          {children}
          <div class="actions">
            <Button type="submit" aria-disabled={action.isBusy}>
              {verb}
            </Button>
            {action.isBusy && (
              <Button onClick={() => controller.current!.abort(new Error('The transfer was stopped.'))}>Stop</Button>
            )}
            {progress && <progress aria-label={verb} value={progress.fraction} />}
            <span role="status" aria-busy={action.isBusy}>
              {progress?.text}
            </span>
          </div>
          {action.isBusy && <small>Leaving this tab stops the transfer.</small>}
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
                  <JobState state={job.ExportStatus} failure={job.FailureMessage} fraction={fractionOf(job, table)} />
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
