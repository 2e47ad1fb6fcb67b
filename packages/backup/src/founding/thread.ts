/** The worker thread that restores a backup for a founding. `restoreAnyInThread` starts it, through the entry point `@kv/backup/founding-thread`. */
import { serveJob } from '@kv/threads/worker';
import { restoreForFounding, type FoundingRestore } from './restore-for-founding.js';
import { snapshotForFounding } from './snapshot-for-founding.js';

serveJob((task: FoundingRestore & { readonly isSnapshot?: true }) =>
  task.isSnapshot ? snapshotForFounding(task) : restoreForFounding(task),
);
