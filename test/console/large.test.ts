/**
 * Uses the console in Chromium with much data. The files in `large/` share one server, one browser and the table of
 * `large/orders.ts`. Run them with `npm run suite -- console`, and select some with `--match 'TITLE*'`.
 */
import './large/monitoring.ts'
import './large/navigation.ts'
import './large/sign-in.ts'
import './large/search.ts'
import './large/grid.ts'
import './large/editor.ts'
import './large/saving.ts'
import './large/forms.ts'
import './large/streams.ts'
import './large/upload.ts'
