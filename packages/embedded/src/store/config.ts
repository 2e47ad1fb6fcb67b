/** Turns the options of an embedded store into the daemon's configuration, by way of the daemon's own parser of flags. */
import { parseConfig } from '@kv/server';
import type { AutoCompaction, ParsedConfig, Problem } from '@kv/server';
import { MEMORY_BYTES_MIN } from '@kv/server/daemon';
import { EmbeddedError } from '../shared/embedded-error.js';
import type { StoreSettings } from '../shared/protocol.js';

export type StoreConfig = Extract<ParsedConfig, { readonly type: 'run' }>;

/** The flags that an embedded store refuses, with the reason. */
const REFUSED_FLAGS: readonly (readonly [names: RegExp, reason: string])[] = [
  [/^data-dir$/, 'use the option dataDir'],
  [/^listen-client-(http-)?urls$/, 'use the option listen'],
  [/^(experimental-)?auto-compaction-/, 'use the option keepRevisions'],
  [/^force-new-cluster$/, 'it could fork a cluster. Only the daemon accepts it'],
  [
    /^(initial-(cluster|advertise)|discovery|peer-|listen-peer-|strict-reconfig-check$)/,
    'an embedded store has no peers',
  ],
  [/^(join|follow)(-|$)/, 'an embedded store belongs to no other cluster'],
  [/^(io-threads|enable-pprof)$/, "it affects the application's whole process"],
  [
    /^(config-file|check-config|version|help|h|assume-etcd-stopped|accept-data-difference|enable-console|storage-engine)$/,
    'only the daemon accepts it',
  ],
];

const configError = (message: string): EmbeddedError => new EmbeddedError('config', message);

function textOf(problem: Problem): string {
  if (problem.type === 'invalid') {
    const hint = problem.fields?.['hint'];
    return typeof hint === 'string' ? `${problem.error}: ${hint}` : problem.error;
  }
  if (problem.type === 'fatal')
    return `${problem.message}: ${Object.values(problem.fields).join(', ')}`;
  return problem.text;
}

function parse({ dataDir, listen, flags }: StoreSettings): StoreConfig {
  const urls = listen.join(',');
  const all = {
    'data-dir': dataDir,
    'log-outputs': '/dev/null',
    // Without `listen`, the daemon's default URL is not opened, so it bypasses no TLS setting.
    ...(urls === ''
      ? { 'allow-plaintext': 'true' }
      : { 'listen-client-urls': urls, 'advertise-client-urls': urls }),
    ...flags,
  };
  const words = Object.entries(all).map(([name, value]) => `--${name}=${value}`);
  // The environment is left out: the application's ETCD_ variables are meant for a daemon or a client.
  const parsed = parseConfig(words, {}, () => ({
    error: 'an embedded store has no configuration file',
  }));
  if (parsed.type === 'run') return parsed;
  if (parsed.type === 'problems') throw configError(parsed.problems.map(textOf).join('; '));
  const lines = parsed.type === 'usage' ? [parsed.text, parsed.hint] : ['invalid flags'];
  throw configError(lines.filter(Boolean).join('; '));
}

/** Throws `EmbeddedError` with the code `config`. */
export function storeConfig(settings: StoreSettings): StoreConfig {
  const { memoryBytes, keepRevisions, listen, flags } = settings;
  if (memoryBytes < MEMORY_BYTES_MIN) {
    throw configError(
      `memoryBytes must be at least ${MEMORY_BYTES_MIN} (${MEMORY_BYTES_MIN / 2 ** 20} MiB), is ${memoryBytes}`,
    );
  }
  for (const name of Object.keys(flags)) {
    const reason = REFUSED_FLAGS.find(([names]) => names.test(name))?.[1];
    if (reason !== undefined) throw configError(`the flag ${name} is refused: ${reason}`);
  }
  const parsed = parse(settings);
  const autoCompaction: AutoCompaction =
    keepRevisions === Infinity
      ? { mode: 'off' }
      : { mode: 'revision', retentionRevisions: keepRevisions, isEager: true };
  const listens = listen.length > 0;
  // The member keeps the daemon's default peer URL in its record, although it does not listen there.
  return {
    ...parsed,
    member: { ...parsed.member, autoCompaction, ...(listens ? {} : { advertiseClientUrls: [] }) },
    daemon: { ...parsed.daemon, listenPeerUrls: [], ...(listens ? {} : { listenClientUrls: [] }) },
  };
}
