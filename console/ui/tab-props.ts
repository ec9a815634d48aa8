import type { Table } from '../model/types.ts'

/** `onChange` loads the table's description again. */
export type TabProps = { table: Table; onChange(): void }
