/** Produces the warnings for settings that are accepted, but are deprecated or have no effect. */
import { isSecure } from '@kv/base';
import { judgeCiphers } from '../tls/tls-settings.js';
import { FEATURE_GATES } from './feature-gates.js';
import { ALL_FLAGS } from './flags/table.js';
import type { Note } from './report.js';
import type { Settings } from './settings.js';
import { parseRetention } from './validate.js';

const warn = (message: string, fields?: Note['fields']): Note =>
  fields === undefined ? { level: 'warn', message } : { level: 'warn', message, fields };

/** Warns about flags that etcd has deprecated, with etcd's messages. */
export function noteDeprecations(settings: Settings, notes: Note[]): void {
  if (settings.given('max-snapshots')) {
    notes.push(warn('--max-snapshots is deprecated in 3.6 and will be decommissioned in 3.8.'));
  }
  // `proxy` was the default of etcd 3.5, so old configurations contain it. etcd 3.6 refuses it.
  if (settings.text('discovery-fallback') === 'proxy') {
    notes.push(warn('v2 proxy is deprecated, and --discovery-fallback=proxy is treated as "exit"'));
  }
  if (settings.given('v2-deprecation')) {
    notes.push(
      warn(
        '--v2-deprecation is deprecated and scheduled for removal in v3.8. The default value is enforced, ignoring user input.',
      ),
    );
  }
}

/**
 * Warns about flags and feature gates that were set but are ignored, either always or because a URL does not use TLS, and about
 * values that are probably not meant as they act.
 */
export function noteIneffective(settings: Settings, notes: Note[]): void {
  const without = (flag: string, reason: string): void => {
    notes.push(warn('flag has no effect', { flag, reason }));
  };
  for (const flag of ALL_FLAGS) {
    if (flag.noEffect !== undefined && settings.given(flag.name)) without(flag.name, flag.noEffect);
  }
  for (const name of settings.gates.keys()) {
    const reason = FEATURE_GATES.get(name)?.noEffect;
    if (reason !== undefined) without('feature-gates', `${name}: ${reason}`);
  }
  noteUnusedTls(settings, notes);
  const { warning } = judgeCiphers(settings.list('cipher-suites'));
  if (warning !== undefined) notes.push(warn(warning.message, warning.fields));
  noteRetention(settings, notes);
  // Once the member has lost its data, nothing shows that this flag was meant for an earlier start.
  if (!settings.isOn('strict-founding')) {
    notes.push(
      warn('--strict-founding=false is safe only for the first start of a cluster', {
        hint: 'remove it once the cluster runs. With it, a member that has lost its data can help to elect a leader that lacks acknowledged writes',
      }),
    );
  }
}

function noteRetention(settings: Settings, notes: Note[]): void {
  const text = settings.text('auto-compaction-retention');
  if (settings.text('auto-compaction-mode') !== 'revision' || /^\+?\d+$/.test(text)) return;
  const retention = parseRetention('revision', text);
  if (!retention.ok || retention.value === 0n) return;
  notes.push(
    warn('the retention is a duration, but revision mode reads its nanoseconds as revisions', {
      'auto-compaction-retention': text,
      'kept-revisions': retention.value.toString(),
      hint: `the history may never be compacted: set --auto-compaction-mode=periodic to keep ${text} of it, or give a number of revisions`,
    }),
  );
}

/**
 * Warns, with etcd's messages, about TLS settings that go unused because a URL is plaintext or because certificate
 * files override auto TLS.
 */
function noteUnusedTls(settings: Settings, notes: Note[]): void {
  const given = settings.text('cert-file') !== '' || settings.text('key-file') !== '';
  if (settings.isOn('auto-tls') && given) {
    notes.push(warn('ignoring client auto TLS since certs given'));
  }
  const urls = [
    ...settings.urls('listen-client-urls'),
    ...settings.urls('listen-client-http-urls'),
  ];
  for (const url of urls) {
    if (isSecure(url)) continue;
    const fields = { 'client-url': url.text };
    if (given) {
      const what = 'scheme is http or unix while key and cert files are present';
      notes.push(warn(`${what}; ignoring key and cert files`, fields));
    }
    if (settings.isOn('client-cert-auth')) {
      const what = 'scheme is http or unix while --client-cert-auth is enabled';
      notes.push(warn(`${what}; ignoring client cert auth for this URL`, fields));
    }
  }
  const peerGiven = settings.text('peer-cert-file') !== '' || settings.text('peer-key-file') !== '';
  if (settings.isOn('peer-auto-tls') && peerGiven) {
    notes.push(warn('ignoring peer auto TLS since certs given'));
  }
  for (const url of settings.urls('listen-peer-urls')) {
    if (isSecure(url)) continue;
    const fields = { 'peer-url': url.text };
    if (peerGiven) {
      const what = 'scheme is HTTP while key and cert files are present';
      notes.push(warn(`${what}; ignoring key and cert files`, fields));
    }
    if (settings.isOn('peer-client-cert-auth')) {
      const what = 'scheme is HTTP while --peer-client-cert-auth is enabled';
      notes.push(warn(`${what}; ignoring client cert auth for this URL`, fields));
    }
  }
}
