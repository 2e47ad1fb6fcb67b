/**
 * Works with programs of release 0.6.0 or older, which have no agent. It runs their commands with a private copy of the member's folder, and
 * reads their sentences. That is safe only here, because a released program never changes its words.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { basename, dirname, join } from 'node:path';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { errorOf, fieldsOf, parseJson, systemClock } from '@kv/base';
import { failure } from '../../utility.js';
import { readMemberCopy } from '../machine/member-copy.js';
import type { Action, Consent, Outcome, Progress, Topic } from '../model/action.js';
import { asArgument } from '../model/env-file.js';
import type { InstallRecord } from '../model/installed.js';
import { MANIFEST_FILE, parseManifest } from '../model/member-folder.js';
import type { Reader } from '../model/message.js';
import { problem, problemOf, type ClusterError } from '../model/problem.js';
import type { MemberPlan, WordedPlan } from '../plan/member-plan.js';
import type { HostReport } from './host.js';
import { fieldIn, NEEDS_PROGRAMS } from './programs.js';
import { outputOf, type Connection } from './ssh.js';

export interface OlderMachine {
  readonly connection: Connection;
  readonly kvutl: string;
  /** The member's folder on the workstation. */
  readonly folder: string;
  /** The member's name, which differs from that of a renamed folder. */
  readonly name: string;
  readonly reader: Reader;
}

export const tooOld = (destination: string): ClusterError =>
  problem(
    'too-old',
    `the programs on ${destination} are too old for this command. ${NEEDS_PROGRAMS}`,
  );

/** For a command that it does not know, kvutl prints the usage of the group, or fails if it lacks the group too. */
export const lacksCommand = (exitCode: number, stderr: string): boolean =>
  exitCode === 0 || stderr.includes('unknown command');

/** Those programs word their advice for a shell on the machine. */
export function forWorkstation(message: string, { dir, name }: Reader): string {
  return message
    .replace("Copy the member's folder again. ", '')
    .replace(' on your workstation first', '')
    .replaceAll(
      /"kvutl cluster install .*? --set-aside-data"/g,
      '"kvutl cluster apply DIR --set-aside-data"',
    )
    .replaceAll(/(?<="kvutl cluster [\w-]+ )DIR\b/g, () => asArgument(dir))
    .replaceAll(
      /"kvutl cluster (stop|start|wipe) ([\w.@'-]+)([^"]*)"/g,
      (whole, command: string, named: string, flags: string) =>
        named.replaceAll("'", '') === name
          ? `"kvutl cluster ${command} ${asArgument(join(dir, name))}${flags} --ssh"`
          : `${whole} on that machine`,
    );
}

function topicOf(line: string): Topic {
  const [, peer, reason] = /^ {2}(\S+): (.*)/.exec(line) ?? [];
  if (peer !== undefined) return { code: 'peer', peer, isRunning: reason !== 'not running' };
  return line.includes('--strict-founding waits')
    ? { code: 'waiting', phase: 'founding' }
    : { code: 'note' };
}

/**
 * The shell deletes the copy however the command ends. It lies in /run, which is memory, so a power failure leaves no key either. The
 * first two arguments are the folder for the copy, and the files that are withheld.
 */
const WITH_COPY = [
  'umask 077',
  'find /run /var/tmp -maxdepth 1 -name "kvutl-copy.*" -user root -mmin +720 -exec rm -rf {} + || true',
  'copy=$(mktemp -d "$1/kvutl-copy.XXXXXXXX")',
  'clean() { rm -rf "$copy"; }',
  'trap clean EXIT',
  'trap "exit 1" HUP INT TERM PIPE',
  'cd "$copy"',
  'tar -xf - --no-same-owner',
  // Only the presence of a withheld file matters.
  'for file in $2; do echo withheld >"./$file"; done',
  'shift 2',
  '"$@"',
];

function startTar(folder: string, paths: readonly string[]): Promise<Readable> & Disposable {
  // Without this variable, the tar of macOS adds a file for the attributes of each.
  const env = { ...process.env, COPYFILE_DISABLE: '1' };
  const tar = spawn('tar', ['-chf', '-', '--', ...paths], {
    cwd: dirname(folder),
    env,
    stdio: ['ignore', 'pipe', 'pipe'],
    windowsHide: true,
  });
  async function* output(): AsyncGenerator<Buffer> {
    const [complaint, closed] = [text(tar.stderr), once(tar, 'close')];
    yield* tar.stdout as AsyncIterable<Buffer>;
    if ((await closed)[0] !== 0) throw failure((await complaint).trim());
  }
  const started = once(tar, 'spawn').then(
    () => Readable.from(output()),
    (error: unknown) => {
      throw failure(`this command needs the program tar: ${errorOf(error).message}`);
    },
  );
  return Object.assign(started, { [Symbol.dispose]: () => void tar.kill() });
}

/** The connection needs the size first, and a snapshot is too large for the memory, so tar runs twice. */
async function tarSize(folder: string, paths: readonly string[]): Promise<number> {
  using tar = startTar(folder, paths);
  let bytes = 0;
  for await (const chunk of await tar) bytes += (chunk as Buffer).length;
  return bytes;
}

interface Command {
  /** The command and its flags. It gets the copy as its argument. */
  readonly args: readonly string[];
  /** The names of the files to send besides the manifest. */
  readonly files?: readonly string[];
  readonly withheld?: readonly string[];
  /** A snapshot may not fit into /run. */
  readonly hasSnapshot?: boolean;
  readonly onProgress?: (progress: Progress) => void;
}

async function runWithCopy(
  { connection, kvutl, folder, reader }: OlderMachine,
  { args: [command = '', ...flags], files = [], withheld = [], hasSnapshot, onProgress }: Command,
): Promise<string[]> {
  const name = basename(folder);
  const pathsOf = (names: readonly string[]): string[] => names.map((file) => `${name}/${file}`);
  const paths = pathsOf([MANIFEST_FILE, ...files]);
  const place = hasSnapshot === true ? '/var/tmp' : '/run';
  const bytes = await tarSize(folder, paths);
  using tar = startTar(folder, paths);
  try {
    return await outputOf(connection, {
      script: WITH_COPY,
      args: [place, pathsOf(withheld).join(' '), kvutl, 'cluster', command, name, ...flags],
      input: { bytes, chunks: await tar },
      onLine: (line) => onProgress?.({ ...topicOf(line), text: line }),
    });
  } catch (error) {
    if (problemOf(error).code !== 'failed') throw error;
    const { message } = errorOf(error);
    if (/unknown (flag|command)|^Usage:/m.test(message)) throw tooOld(connection.destination);
    if (/^(tar|mktemp): .*(No space|quota exceeded|Wrote only)/m.test(message))
      throw failure(
        `${place} on ${connection.destination} has no room for a copy of the member's folder`,
      );
    throw failure(forWorkstation(message, reader));
  }
}

const switches = (flags: Readonly<Record<string, boolean | undefined>>): string[] =>
  Object.keys(flags).flatMap((name) => (flags[name] === true ? [`--${name}`] : []));

/** Those programs evict another cluster with --set-aside-data alone, so the workstation's plan has to refuse that. */
const installFlags = ({ setsAside }: Consent): string[] =>
  switches({ background: true, 'set-aside-data': setsAside });

export async function planOnOlder(machine: OlderMachine, consent: Consent): Promise<MemberPlan> {
  const copy = readMemberCopy(machine.folder);
  const isSecret = (name: string): boolean => copy.manifest.secrets.includes(name);
  const names = [...copy.files.keys(), ...(copy.snapshot === undefined ? [] : [copy.snapshot])];
  const lines = await runWithCopy(machine, {
    args: ['install', '--dry-run', '--write-out=json', ...installFlags(consent)],
    files: ['etcd.env', ...names.filter((name) => !isSecret(name))],
    withheld: names.filter(isSecret),
  });
  const found = lines
    .map((line) => parseJson(line))
    .findLast((each) => fieldsOf(each)['format'] === 1);
  if (found === undefined) throw tooOld(machine.connection.destination);
  const { refusals, quorumCost, ...plan } = found as WordedPlan;
  const reword = (message: string): string[] => [forWorkstation(message, machine.reader)];
  return {
    ...plan,
    refusals: refusals.map(reword),
    quorumCost: quorumCost && { ...quorumCost, message: reword(quorumCost.message) },
  };
}

export async function actOnOlder(
  machine: OlderMachine,
  action: Action,
  onProgress: (progress: Progress) => void,
): Promise<Outcome> {
  const run = (args: readonly string[], rest?: Partial<Command>): Promise<string[]> =>
    runWithCopy(machine, { args, onProgress, ...rest });
  const outcomeOf = (lines: readonly string[]): Outcome =>
    lines.includes(`${machine.name} is ready.`) ? 'ready' : 'waiting';
  const wait = 'waitMs' in action ? [`--wait=${action.waitMs}ms`] : [];
  switch (action.type) {
    case 'install': {
      const { files, snapshot } = readMemberCopy(machine.folder);
      const names = ['etcd.env', ...files.keys(), ...(snapshot === undefined ? [] : [snapshot])];
      const args = ['install', '--roll-back', ...installFlags(action), ...wait];
      return outcomeOf(await run(args, { files: names, hasSnapshot: snapshot !== undefined }));
    }
    case 'start': {
      const flags = switches({
        'force-new-cluster': action.forcesNewCluster,
        'adopt-data': action.adoptsData,
        'skip-check': action.skipsCheck,
      });
      return outcomeOf(await run(['start', ...flags, '--background', ...wait]));
    }
    case 'restart':
      await run(['stop']);
      return outcomeOf(await run(['start', '--background', ...wait]));
    case 'stop':
      if (action.isMaintenance === true) throw tooOld(machine.connection.destination);
      await run(['stop']);
      return 'stopped';
    case 'wipe':
      await run(['wipe', ...switches({ 'set-aside-data': action.setsAside })]);
      return 'stopped';
    case 'uninstall':
      await run(['uninstall']);
      return 'uninstalled';
  }
}

/** The settings have secrets, so only the install record and the two folders leave the machine. A member holds its store's lock file open. */
const OBSERVE = [
  'value() { sed -n "s/^$1//p" /etc/default/etcd 2>/dev/null | tail -n 1; }',
  'echo "record=$(value "# installed: [0-9a-f]* ")"',
  `folder() { value "$1=" | tr -d "'"'"'; }`,
  'data=$(folder ETCD_DATA_DIR); wal=$(folder ETCD_WAL_DIR)',
  'echo "wal=$(ls "${wal:-${data:-/var/lib/etcd}/member/wal}" 2>/dev/null | grep -c "[.]wal$" || true)"',
  'echo "unit=$(systemctl show --property=MainPID --value etcd.service 2>/dev/null || true)"',
  'echo "stores=$(find /proc/[0-9]*/fd -maxdepth 1 -lname "*/member/snap/db.lock" 2>/dev/null | wc -l)"',
  'echo "seconds=$(date +%s.%N)"',
];

/** This also serves a machine that has no programs, on which a member may still run. */
export async function observeOlder(connection: Connection, limitMs: number): Promise<HostReport> {
  const field = fieldIn(await outputOf(connection, { script: OBSERVE, limitMs }));
  const wallMs = Math.round(parseFloat(field('seconds')) * 1000);
  const record: InstallRecord | undefined =
    field('record') === '' ? undefined : parseManifest(field('record'), '/etc/default/etcd');
  const member = record && {
    name: record.name,
    clusterId: record.clusterId,
    version: record.version,
    lastChange: record.ancestry?.at(-1),
    contents: record.contents,
    dataId: record.dataId,
    peerUrl: record.peerUrl,
    programs: record.programs,
    isEdited: false,
    isRestartDue: false,
    isRunning: Number(field('unit')) > 0 || Number(field('stores')) > 0,
    isInMaintenance: false,
    hasData: Number(field('wal')) > 0,
    voters: [],
    problems: [],
  };
  return {
    report: { format: 1, wallMs, programs: record?.programs ?? '', member },
    clockOffsetMs: wallMs - systemClock.wallMs(),
    isPartial: member !== undefined,
  };
}
