/** Takes a client's endpoints and certificates from a folder that `kvutl cluster issue` wrote. */
import { CLIENT_FILE, parseClientFile } from '@kv/base/client-file';
import { checkRecord, wrongArgument } from './calls/arguments.js';
import { parseEndpoint } from './calls/endpoint.js';
import { configError, KvError } from './calls/errors.js';
import type { ClientOptions } from './calls/options.js';
import type { RawClient } from './calls/raw.js';
import type { ClientTlsOptions } from './calls/tls-files.js';

/** Options of `Client.openFolder`: all of `Client.open`, except for those that the folder provides. */
export type FolderOptions = Omit<ClientOptions, 'endpoints' | 'tls'>;

interface Contents {
  readonly endpoints: readonly string[];
  readonly fallbacks: readonly string[];
  readonly tls: ClientTlsOptions;
}

const listIn = (text = ''): string[] => text.match(/[^\s,]+/g) ?? [];

function read(folder: string): Contents {
  const { readFileSync } = process.getBuiltinModule('node:fs');
  try {
    const { flags, fallbackEndpoints } = parseClientFile(
      readFileSync(`${folder}/${CLIENT_FILE}`),
      folder,
    );
    const endpoints = listIn(flags.endpoints);
    return {
      endpoints,
      fallbacks: listIn(fallbackEndpoints).filter((each) => endpoints.includes(each)),
      tls: { caFile: flags.cacert, certFile: flags.cert, keyFile: flags.key },
    };
  } catch (error) {
    const remedy = 'Pass a complete copy of a folder users/NAME that `kvutl cluster issue` wrote.';
    throw configError(`${(error as Error).message}. ${remedy}`, error);
  }
}

/** The caller has passed no option `tls`, so a message must name the folder's files instead. */
function withFileNames(message: string, tls: ClientTlsOptions): string {
  return message
    .replace(/: give the text of the file, not its path/, '')
    .replace(
      /`tls\.(ca|cert|key)(?:File)?`/g,
      (option, name: 'ca' | 'cert' | 'key') => tls[`${name}File`] ?? option,
    );
}

/** See `Client.openFolder`. The client follows the certificates because it gets them as files. */
export async function openFolder<Opened extends { readonly raw: RawClient }>(
  path: string,
  options: FolderOptions,
  open: (options: ClientOptions) => Promise<Opened>,
): Promise<Opened> {
  // An unset variable must not mean the working directory, which may hold root's credentials.
  if (typeof path !== 'string' || path === '') throw wrongArgument('folder', 'a path', path);
  checkRecord('options', options);
  for (const name of ['endpoints', 'tls'] as const) {
    if ((options as Partial<ClientOptions>)[name] === undefined) continue;
    throw configError(`the folder provides \`${name}\`: leave it out, or use \`Client.open\``);
  }
  const folder = process.getBuiltinModule('node:path').resolve(path);
  const { fallbacks, ...contents } = read(folder);
  const client = await open({ ...options, ...contents }).catch((error: unknown) => {
    if (!(error instanceof KvError)) throw error;
    const problem = withFileNames(error.message, contents.tls);
    throw configError(`cannot connect with the folder ${folder}: ${problem}`, error);
  });
  client.raw.setFallbacks(fallbacks);
  followEndpoints(client.raw, folder, contents.endpoints);
  return client;
}

/** Members get new addresses when they are replaced or restored. The old address then fails, so no timer or file watcher is needed. */
function followEndpoints(raw: RawClient, folder: string, first: readonly string[]): void {
  let known = first.join();
  const update = (): void => {
    if (raw.isClosed) return;
    try {
      const { endpoints, fallbacks } = read(folder);
      raw.setFallbacks(fallbacks);
      // An unchanged file must not undo `Client.sync`, and an edited one must not turn TLS off.
      if (endpoints.join() === known) return;
      if (!endpoints.every((text) => parseEndpoint(text, true).secure)) return;
      raw.setEndpoints(endpoints);
      known = endpoints.join();
    } catch {
      // The folder is being copied. The next failed connection reads it again.
    }
  };
  // The update may close the channel that is reporting, so it waits until that call has returned.
  raw.onConnectionProblem = () => {
    void Promise.resolve().then(update);
  };
}
