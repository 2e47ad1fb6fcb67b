/** `backup status`: what the members know of the continuous backup of their cluster. */
import { fromText, type ByteString } from '@kv/cli';
import { fetchPage, pageUrl } from '../connect/fetch-page.js';
import type { Configuration } from '../connect/session.js';
import type { CommandContext } from '../context.js';
import { ExitCode } from '../exit.js';
import { object } from '../print/json-shapes.js';
import { always, type Json } from '../print/json-value.js';
import { unsupported } from '../print/printer.js';
import type { Rows } from '../print/rows.js';
import { endpointsOf } from './endpoint.js';

/** A restore point, in the member's JSON format. */
interface Moment {
  readonly revision: string;
  readonly time: string;
}

interface Status {
  readonly target: string;
  readonly isWriter: boolean;
  readonly backup: Moment | null;
  readonly trial: Moment | null;
  readonly error: string;
  readonly history?: string | null;
  /** Releases that cannot encrypt do not send it. */
  readonly encryption?: {
    readonly recipients: string | null;
    readonly isInUse: boolean;
    readonly plainFiles: number;
    readonly check: Moment | null;
  };
}

interface EndpointBackup {
  readonly endpoint: ByteString;
  readonly status: Status;
}

/** Reports the status at each endpoint. An endpoint that fails does not hide the others. */
export async function backupStatus(context: CommandContext): Promise<ExitCode> {
  const configuration = await context.configure();
  const found: EndpointBackup[] = [];
  let failures = 0;
  for (const endpoint of await endpointsOf(context, configuration)) {
    try {
      found.push({ endpoint, status: await ask(endpoint, configuration) });
    } catch (error) {
      failures += 1;
      const reason = error instanceof Error ? error.message : String(error);
      context.io.stderr(
        `Failed to get the status of the backup from endpoint ${endpoint} (${fromText(reason)})\n`,
      );
    }
  }
  const rows = rowsOf(found);
  configuration.printer.report({
    header: undefined,
    rows,
    text: rows.rows.map((row) => `${row.join(', ')}\n`).join(''),
    json: () => found.map(jsonOf),
    bytes: () => unsupported('protobuf'),
  });
  return failures === 0 ? ExitCode.success : ExitCode.error;
}

async function ask(endpoint: ByteString, { config }: Configuration): Promise<Status> {
  const { status, text } = await fetchPage(
    pageUrl(endpoint, '/backup', config),
    config,
    config.commandTimeoutMs,
  );
  if (status === 404) throw new Error('it has no continuous backup: start it with --backup-dir');
  if (status !== 200) throw new Error(`status ${status}`);
  return JSON.parse(Buffer.from(text, 'latin1').toString()) as Status;
}

/** The output mentions encryption only where it is used, so that it stays the same for everybody else. */
const encryptionOf = ({ encryption }: Status): Status['encryption'] =>
  encryption?.isInUse === true || typeof encryption?.recipients === 'string'
    ? encryption
    : undefined;

function rowsOf(found: readonly EndpointBackup[]): Rows {
  const momentOf = (moment: Moment | null): readonly string[] =>
    moment === null ? ['', ''] : [moment.revision, moment.time];
  const isEncrypted = found.some(({ status }) => encryptionOf(status) !== undefined);
  const encryptionColumns = ({ encryption }: Status): readonly string[] => [
    fromText(encryption?.recipients ?? ''),
    String(encryption?.plainFiles ?? ''),
    encryption?.check?.time ?? '',
  ];
  return {
    header: [
      ...['endpoint', 'is writer', 'backup revision', 'backup time'],
      ...['trial revision', 'trial time', 'error'],
      ...(isEncrypted ? ['recipients', 'plain files', 'digest check time'] : []),
    ],
    rows: found.map(({ endpoint, status }) => [
      ...[endpoint, String(status.isWriter)],
      ...[...momentOf(status.backup), ...momentOf(status.trial)],
      fromText(status.error),
      ...(isEncrypted ? encryptionColumns(status) : []),
    ]),
  };
}

function jsonOf({ endpoint, status }: EndpointBackup): Json {
  const momentOf = (moment: Moment | null): Json =>
    moment &&
    object(always('revision', BigInt(moment.revision)), always('time', fromText(moment.time)));
  const encryption = encryptionOf(status);
  const encryptionJson =
    encryption &&
    object(
      always('recipients', encryption.recipients && fromText(encryption.recipients)),
      always('isInUse', encryption.isInUse),
      always('plainFiles', BigInt(encryption.plainFiles)),
      always('check', momentOf(encryption.check)),
    );
  return object(
    always('endpoint', endpoint),
    always('target', fromText(status.target)),
    always('isWriter', status.isWriter),
    always('backup', momentOf(status.backup)),
    always('trial', momentOf(status.trial)),
    always('error', fromText(status.error)),
    ...(status.history === undefined ? [] : [always('history', status.history)]),
    ...(encryptionJson === undefined ? [] : [always('encryption', encryptionJson)]),
  );
}
