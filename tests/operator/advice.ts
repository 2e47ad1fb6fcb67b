/** Collects the advice that the product gives at this moment: the hints in the members' logs, and the findings of `kvctl doctor`. */
import type { LogLine } from '@kv/harness';
import { hexOf } from './gateway.js';
import type { Machine } from './machine.js';
import type { Site } from './site.js';

export interface Advice {
  /** Where the operator has read it. */
  readonly source: string;
  readonly text: string;
  /** The machine that it is about, if it names one. */
  readonly machine: Machine | undefined;
  /** The command that `doctor` prints below the text. */
  readonly command?: string | undefined;
}

export interface Finding {
  readonly id: string;
  readonly severity: 'info' | 'warning' | 'critical';
  readonly summary: string;
  readonly evidence: readonly string[];
  readonly advice: string;
  readonly command: string | null;
}

/** The findings that follow from the seed's features or from a busy test machine, and not from an action. */
const ACCEPTED = [
  ...[
    'recipe',
    'mixed-versions',
    'may-found-again',
    'autopilot-partial',
    'repair-disabled',
    'backup-partial',
    'backup-missing',
    'backup-other-histories',
  ],
  ...[
    'even-voters',
    'frequent-elections',
    'member-unhealthy',
    'member-recovering',
    'slow-disk',
    'slow-leader',
    'slow-watchers',
    'clock-drift',
    'local-clock-drift',
  ],
];

export async function runDoctor(site: Site, machines = site.fleet): Promise<readonly Finding[]> {
  // `doctor` uses up its timeouts on a member that is paused or has no quorum. Only a cluster that should respond gets long ones.
  const seconds = site.fleet.every(
    ({ isReady, isPaused, isCutOff, data }) =>
      isReady && !isPaused && !isCutOff && data === 'intact',
  )
    ? 20
    : 6;
  const { stdout, stderr } = await site.shell(
    `ETCDCTL_DIAL_TIMEOUT=${seconds}s ETCDCTL_COMMAND_TIMEOUT=${seconds}s ${site.kvctl(machines)} doctor --sample-interval=100ms --ignore=${ACCEPTED.join()} -w json`,
  );
  if (!stdout.startsWith('{')) throw new Error(`doctor prints no report: ${stderr}`);
  return (JSON.parse(stdout) as { readonly findings: readonly Finding[] }).findings;
}

export async function adviceOfDoctor(site: Site): Promise<readonly Advice[]> {
  return (await runDoctor(site)).map(({ id, summary, advice, command }) => ({
    source: `doctor's ${id}`,
    text: advice,
    machine: machineNamedIn(site, summary),
    command: command ?? undefined,
  }));
}

function machineNamedIn(site: Site, text: string): Machine | undefined {
  const words = text.split(/[\s(),]+|\.(?: |$)/);
  // A renamed member is listed under its former name until it serves.
  return site.fleet.find((machine) => {
    const member = site.memberOf(machine);
    const names = [
      machine.member.name,
      machine.member.clientUrl,
      ...(member ? [hexOf(member.ID), member.name ?? machine.member.name] : []),
    ];
    return names.some((name) => words.includes(name));
  });
}

/** Returns what the log of a member that does not serve advises: the reason for its exit, or its last hint of each kind, newest first. */
export function adviceInLog(site: Site, machine: Machine): readonly Advice[] {
  const lines = machine.recentLines.toReversed();
  const lastOfKind = lines.filter((line) => line === lines.find(({ msg }) => msg === line.msg));
  // Lines at the level `info` tell what has happened, and ask for nothing.
  const read = machine.isRunning
    ? lastOfKind.filter(({ level }) => level !== 'info')
    : lines.slice(0, 1).filter(() => machine.process?.child.signalCode === null);
  return read.flatMap((line) => {
    const text = [remedyInError(line), line['hint']]
      .filter((part) => typeof part === 'string')
      .join('. ');
    const peer = line.msg.startsWith('a peer ')
      ? line['member-id']
      : line.msg.startsWith('prober') && line['remote-peer-id'];
    const about = typeof peer === 'string' ? machineNamedIn(site, peer) : machine;
    return text === '' ? [] : [{ source: `the log of ${machine.label}`, text, machine: about }];
  });
}

/** Some errors end with sentences of advice. */
function remedyInError({ level, error }: LogLine): string | undefined {
  if (level !== 'fatal' || typeof error !== 'string') return undefined;
  return /(?<=[.:] )(?:(?:Check|Do not|Keep|Replace|Restore) |(?:check|start it|remove|restore) ).*/s.exec(
    error,
  )?.[0];
}
