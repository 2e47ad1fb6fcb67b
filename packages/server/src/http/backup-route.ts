/** `GET /backup`: returns the status of the continuous backup, as this member sees it. */
import { onlyGet, replyJson } from './answers.js';
import type { HttpHandler } from './exchange.js';

export interface BackupReporter {
  status(): object;
}

export const backupHandler = (backup: BackupReporter): HttpHandler =>
  onlyGet((_, reply) => {
    replyJson(reply, `${JSON.stringify(backup.status())}\n`);
  });
