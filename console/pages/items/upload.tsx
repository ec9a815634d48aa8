/** Uploads a file: it shows the file's columns and types, and then writes its items. */
import { useEffect, useMemo, useRef, useState } from 'preact/hooks'
import { noSample, type Sample, sampleTable } from '../../../server/data/item-files/known-types.ts'
import { type UploadProgress, upload } from '../../api/upload.ts'
import { bytes, number, plural } from '../../model/format.ts'
import { type Choices, itemsOf, type Preview, previewFile } from '../../model/item-file.ts'
import type { ItemPage, Table } from '../../model/types.ts'
import { Button, Checkbox } from '../../ui/controls.tsx'
import { Dialog } from '../../ui/dialog.tsx'
import { useAction, useClient } from '../../ui/hooks.ts'
import { Failure } from '../../ui/layout.tsx'
import { useUnsavedEdit } from '../../ui/unsaved.ts'
import { FileColumns, ReadingOptions } from './upload-preview.tsx'

/** `onChange` is called when items may have been written. */
type Props = { table: Table; file: File; onChange(): void; onClose(): void }

const REPORT_EVERY_MS = 500
const DELAYS = {
  throttled: 'The table is at its capacity limit, so the upload waits.',
  failing: 'The server does not answer. The upload tries again.',
}

export function UploadDialog({ table, file, onChange, onClose }: Props) {
  const client = useClient()
  const action = useAction()
  const [choices, setChoices] = useState<Choices>({})
  const [checked, setChecked] = useState<{ choices: Choices; preview: Preview }>()
  const [overwrites, setOverwrites] = useState(false)
  const [progress, setProgress] = useState<UploadProgress>()
  const running = useRef<AbortController>()
  const sampled = useRef<Promise<Sample>>()
  // The preview says if the scan has failed.
  function sample() {
    const scan = (input: object) => client.call<ItemPage>('Scan', { TableName: table.TableName, ...input })
    return (sampled.current ??= sampleTable(scan).catch(() => noSample('it could not be scanned')))
  }
  useUnsavedEdit(action.isBusy, 'Stop the upload? The items that have been written stay in the table.')
  useEffect(() => () => running.current?.abort(), [])
  useEffect(() => {
    const reading = new AbortController()
    const show = (preview: Preview) => reading.signal.aborted || setChecked({ choices, preview })
    previewFile({ file, table, choices, sample }, reading.signal, show).then(show)
    return () => reading.abort()
  }, [choices])

  const preview = checked?.preview
  const isCurrent = checked?.choices === choices
  const isReady = isCurrent && preview!.isComplete
  const problem = isCurrent ? preview!.problem : undefined
  const total = preview ? preview.count - preview.replaced.size : 0
  const isDone = !action.isBusy && progress !== undefined && progress.written + progress.skipped === total
  const isLocked = action.isBusy || isDone

  function choose(changed: Choices): void {
    setProgress(undefined)
    action.run(() => setChoices({ ...choices, ...changed }))
  }
  async function start(): Promise<void> {
    const { signal } = (running.current = new AbortController())
    let latest: UploadProgress = { written: 0, skipped: 0 }
    const timer = setInterval(() => setProgress(latest), REPORT_EVERY_MS)
    setProgress(latest)
    try {
      const items = itemsOf({ file, table, choices, sample }, preview!)
      await upload(items, { client, table, overwrites, signal, report: reported => (latest = reported) })
    } finally {
      clearInterval(timer)
      setProgress({ ...latest, delay: undefined })
      onChange()
    }
  }
  // The columns need not be rendered again for each report of progress.
  const reading = useMemo(() => {
    const props = preview && { preview, choices, isLocked, onChange: choose }
    return (
      props && (
        <>
          <FileColumns table={table} {...props} />
          <ReadingOptions {...props} />
        </>
      )
    )
  }, [preview, choices, isLocked])
  function status(): string {
    if (!progress)
      return isReady || problem ? '' : `Checking the file… ${plural(isCurrent ? preview!.count : 0, 'item')}`
    const counts = `${plural(progress.written, 'item')} written, ${number(progress.skipped)} skipped`
    if (action.isBusy || isDone) return counts
    return `Stopped: ${counts}, ${number(total - progress.written - progress.skipped)} left`
  }
  // One button starts, stops and closes, so that the focus stays on it. A double click must not do two of these.
  function proceed(event: MouseEvent): void {
    if (event.detail > 1) return
    if (action.isBusy) running.current?.abort()
    else if (isDone) onClose()
    else if (isReady) action.run(start)
  }

  return (
    <Dialog title={`Upload to ${table.TableName}`} isWide onClose={onClose}>
      <div class="stack upload">
        <p class="facts muted">
          <strong>{file.name}</strong>
          <span>{bytes(file.size)}</span>
          {preview?.format && <span>{preview.format}</span>}
          {isReady && <span>{plural(total, 'item')}</span>}
        </p>
        {isReady && preview!.firstRepeat && (
          <p class="notice warn">
            Line {preview!.firstRepeat[1]} has the same key as line {preview!.firstRepeat[0]}. Only the last item with
            each key is uploaded, which leaves out {plural(preview!.replaced.size, 'item')}.
          </p>
        )}
        {isCurrent && preview!.notes.length > 0 && (
          <div class="notice warn">
            {preview!.notes.map(note => (
              <p key={note}>{note}</p>
            ))}
          </div>
        )}
        {reading}
        <div class="stack pinned">
          <Failure error={problem ?? action.error} />
          {progress?.delay && <p class="notice warn">{DELAYS[progress.delay]}</p>}
          {!isLocked && !problem && (
            <Checkbox
              label="Overwrite existing items"
              checked={overwrites}
              onInput={event => setOverwrites(event.currentTarget.checked)}
            />
          )}
          {progress && <progress aria-label="Upload" value={(progress.written + progress.skipped) / total} />}
          <div class="actions footer">
            <span class="start" role="status" aria-busy={action.isBusy || !(isReady || problem)}>
              {status()}
            </span>
            {!action.isBusy && !isDone && <Button onClick={onClose}>{progress ? 'Close' : 'Cancel'}</Button>}
            <Button
              key="main"
              autofocus
              class={action.isBusy ? undefined : 'primary'}
              aria-disabled={!isReady}
              onClick={proceed}
            >
              {action.isBusy ? 'Stop' : isDone ? 'Done' : progress ? 'Upload again' : 'Upload'}
            </Button>
          </div>
        </div>
      </div>
    </Dialog>
  )
}
