/**
 * Runs the application as a process: `application.ts NAME TTL_SECONDS AUTHORITY_FILE ENDPOINT…`. The parent sends the
 * number of applications to get the complaints, or 0 to get the violations of the lock. The process exits when its
 * parent does.
 */
import { Client } from '@kv/client';
import { Application, lockViolations } from '../application.ts';

const [name = '', ttlSeconds = '', caFile = '', ...endpoints] = process.argv.slice(2);
const client = await Client.open({ endpoints, tls: { caFile } });
const application = new Application(client, name, Number(ttlSeconds));

process.on('message', (applicationCount: number) => {
  const asked =
    applicationCount === 0 ? lockViolations(client) : application.complaints(applicationCount);
  asked
    .catch((error: unknown) => [`${name}: ${String(error)}`])
    .then((complaints) => process.send?.(complaints))
    .catch(() => undefined); // The parent has gone, which makes this process exit.
});
process.on('disconnect', () => {
  process.exit();
});
