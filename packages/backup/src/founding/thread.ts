/** The worker thread that restores a backup for a founding. `restoreInThread` starts it, through the entry point `@kv/backup/founding-thread`. */
import { serveJob } from '@kv/threads/worker';
import { restoreForFounding } from './restore-for-founding.js';

serveJob(restoreForFounding);
