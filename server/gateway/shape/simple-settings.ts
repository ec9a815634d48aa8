/** The members of CreateTable and UpdateTable for the simple settings of a table. */
import { collect, SIMPLE_SETTINGS, type SimpleMember, type SimpleRequest } from '../../data/model/simple-settings.ts'
import { boolean, enumeration } from './shape.ts'

type ShapeOf<V> = [V] extends [string] ? ReturnType<typeof enumeration<V>> : ReturnType<typeof boolean>

export const simpleSettings = collect<{ [M in SimpleMember]: ShapeOf<NonNullable<SimpleRequest[M]>> }>(
  SIMPLE_SETTINGS,
  'member',
  ({ values, refusal }) => (values ? enumeration(values, refusal) : boolean()),
)

export const tableClass = simpleSettings.TableClass
