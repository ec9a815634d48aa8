import { type CatalogDeps, TableCatalog } from '../../server/cluster/router/table-catalog.ts'
import { type Realm, tablesPrefix } from '../../server/cluster/state/records.ts'
import type { Placement } from '../../server/cluster/state/tables/placement.ts'

/** One account's catalog with a watch of its own. In the server, `AllTables` feeds the catalogs. */
export class WatchingCatalog extends TableCatalog {
  readonly #watch: () => Promise<() => void>
  #unwatch = () => {}

  constructor(deps: CatalogDeps, realm: Realm, placement: Placement) {
    super(deps, realm, placement)
    this.#watch = () => deps.metadata.watch(tablesPrefix(realm), changes => this.apply(changes))
  }

  async start(): Promise<void> {
    this.#unwatch = await this.#watch()
  }

  stop(): void {
    this.#unwatch()
  }
}
