/** `kvutl cluster describe`: what `adopt` needs to know of the member that runs on this machine. The result has its keys. */
import { readlinkSync, statSync } from 'node:fs';
import { resolve } from 'node:path';
import { errorOf } from '@kv/base';
import { failure } from '../../../utility.js';
import { askDaemon, inheritedVariables } from '../../folder/settings-check.js';
import { parseEnv } from '../../model/env-file.js';
import type { InstallRecord } from '../../model/installed.js';
import { configOf, type Settings } from '../../model/settings.js';
import { readIfPresent } from '../files.js';
import type { Machine } from '../machine.js';
import { clusterAt, metricsOf, otherMembers } from '../probes.js';
import { readInstalled } from '../read-installed.js';
import { memberProcesses, procFile, unitOf } from './stray.js';

export interface Described {
  readonly format: 1;
  /** All flags as variables, with absolute paths. */
  readonly settings: Readonly<Record<string, string>>;
  /** The files that they name, in base64. */
  readonly files: Readonly<Record<string, string>>;
  /** Present if `install` has started the member. */
  readonly record?: InstallRecord | undefined;
  readonly etcdId: string;
  readonly revision: number;
  readonly members: readonly { name: string; peerUrl: string; isLearner: boolean }[];
}

/** The variables besides the flags that the daemon reads. */
const READ_BY_DAEMON =
  /^(AWS_|SSL_CERT_|KV_(?!NOHUP|WORKING_DIRECTORIES|CHECK_SETTINGS))|^(https?|no)_proxy$/i;
const PATH_VARIABLE = /_(FILE|DATA_DIR|WAL_DIR|BACKUP_DIR|AUDIT_LOG)$/;
const JWT_KEY = /(?<=(?:priv|pub)-key=)[^,]+/g;

/** The daemon's own parser reads the arguments, the variables and the configuration file of the process. */
async function settingsOfProcess(pid: number, dataDir: string): Promise<Settings> {
  // The daemon's title has its arguments, separated by spaces.
  const args = procFile(pid, 'cmdline').split(/[\0 ]/).filter(Boolean).slice(1);
  const env = Object.fromEntries(
    procFile(pid, 'environ')
      .split('\0')
      .filter(Boolean)
      .map((pair) => pair.split(/=(.*)/s, 2) as [string, string]),
  );
  const cwd = readlinkSync(`/proc/${pid}/cwd`);
  // Root runs this, so it must not inherit variables that load code.
  const flags = Object.fromEntries(
    Object.entries(env).filter(([name]) => name.startsWith('ETCD_')),
  );
  const text = await askDaemon(
    args,
    { ...Object.fromEntries(inheritedVariables()), ...flags, KV_CHECK_SETTINGS: 'print' },
    cwd,
  ).catch((error: unknown) => {
    throw failure(
      `cannot read the settings of the member's process ${pid}: ${errorOf(error).message.split('\n')[0] ?? ''}. If an argument has a space, give it as a variable instead`,
    );
  });
  const { variables, lost } = JSON.parse(text) as {
    variables: Record<string, string>;
    lost: string[];
  };
  if (lost.length > 0)
    throw failure(
      `the member's configuration file sets something that no flag can set, in ${lost.join(', ')}. Take that out first`,
    );
  const absolute = (name: string, value: string): string => {
    if (name === 'ETCD_AUTH_TOKEN') return value.replace(JWT_KEY, (path) => resolve(cwd, path));
    return PATH_VARIABLE.test(name) && !/^(\w+:\/\/|std(out|err)$)/.test(value)
      ? resolve(cwd, value)
      : value;
  };
  const all = {
    ETCD_DATA_DIR: dataDir,
    ...Object.fromEntries(Object.entries(env).filter(([name]) => READ_BY_DAEMON.test(name))),
    ...variables,
  };
  return new Map(Object.entries(all).map(([name, value]) => [name, absolute(name, value)]));
}

async function settingsOf(
  machine: Machine,
): Promise<Pick<Described, 'record'> & { settings: Settings }> {
  const installed = readInstalled(machine.places);
  if (installed !== undefined)
    return { settings: parseEnv(installed.text), record: installed.manifest };
  const [member, second] = memberProcesses();
  if (member === undefined)
    throw failure('no member runs on this machine. Start it, and repeat the command');
  if (second !== undefined)
    throw failure('several members run on this machine, but a folder manages one on each');
  unitOf(member.pid);
  if (!member.isOurs)
    throw failure(
      'the member is etcd itself. First let this store take it over, as docs/guides/migrate.md describes',
    );
  return { settings: await settingsOfProcess(member.pid, member.dataDir) };
}

export async function describeMember(machine: Machine): Promise<Described> {
  const { settings, record } = await settingsOf(machine);
  const paths = [...settings].flatMap(([name, value]) => {
    if (name === 'ETCD_AUTH_TOKEN') return value.match(JWT_KEY) ?? [];
    return name.endsWith('_FILE') || /^\/etc\/etcd\/[^/]+$/.test(value) ? [value] : [];
  });
  const files = paths
    .filter((path) => !record?.secrets.includes(path.replace('/etc/etcd/', '')))
    .filter((path) => statSync(path, { throwIfNoEntry: false })?.isFile() === true)
    .map((path) => [path, readIfPresent(path)?.toString('base64') ?? ''] as const);
  const peerUrl = configOf(settings).peerUrls?.split(',')[0] ?? 'http://localhost:2380';
  const asked = [peerUrl, ...otherMembers(settings, machine.places).map(({ url }) => url.href)];
  const cluster = await Promise.any(asked.map((url) => clusterAt(new URL(url), settings))).catch(
    (error: unknown) => {
      const reason = errorOf((error as AggregateError).errors[0]).message;
      throw failure(
        `no member responds to this one's peer certificate (${peerUrl}: ${reason}). The cluster must be running, with a CA for its peers`,
      );
    },
  );
  return {
    format: 1,
    settings: Object.fromEntries(settings),
    files: Object.fromEntries(files),
    record,
    etcdId: cluster.id,
    revision: (await metricsOf(settings))('etcd_debugging_mvcc_current_revision') ?? 0,
    members: cluster.members.map(({ name, url, isLearner = false }) => ({
      name,
      peerUrl: url.origin,
      isLearner,
    })),
  };
}
