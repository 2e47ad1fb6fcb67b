/** Decides what installing a member's folder would do on a machine, and what it refuses. It does no I/O. */
import { join } from 'node:path';
import { isSecretName, redactUrls } from '@kv/wire';
import { differInEffect, localSettings } from '../model/installed.js';
import type { MemberCopy } from '../model/member-copy.js';
import { REVOKED_FILE } from '../model/member-folder.js';
import { onFolder, say, wordFor, type Message } from '../model/message.js';
import { SWITCHES, LABEL_VARIABLE, configOf, type Settings } from '../model/settings.js';
import { ancestryRefusal, continuityOf, type Continuity } from './continuity.js';
import { dataRefusal, isOfOtherCluster, type Consent } from './data-refusals.js';
import type { Facts } from './facts.js';
import { quorumCost, type QuorumCost } from './quorum.js';
import { trustChangeOf, type TrustChange } from './trust.js';

/** It has no secret. `apply` gets it from the machine's own kvutl. */
export interface MemberPlan {
  readonly format: 1;
  readonly name: string;
  readonly action: 'keep' | 'restart' | 'start';
  readonly changes: readonly string[];
  readonly warnings: readonly string[];
  readonly refusals: readonly Message[];
  /** A refusal that ends once enough of the other members are installed. */
  readonly quorumCost?: QuorumCost | undefined;
  readonly isReady: boolean;
  readonly isLeader: boolean;
  readonly revokesOwn: boolean;
  readonly dropsAllCas: boolean;
  /** Whether the member gets the files, but stays stopped. Its action is then `keep`. */
  readonly isInMaintenance?: boolean | undefined;
  /** Whether it is the plan for the time after `Consent.stopped`. A machine that has not been upgraded yet ignores that field. */
  readonly assumesStop?: true | undefined;
}

/** What `install --dry-run --write-out=json` prints. */
export interface WordedPlan extends Omit<MemberPlan, 'refusals' | 'quorumCost'> {
  readonly refusals: readonly string[];
  readonly quorumCost?: (Omit<QuorumCost, 'message'> & { readonly message: string }) | undefined;
}

export const wordPlan = (plan: MemberPlan): WordedPlan => ({
  ...plan,
  refusals: plan.refusals.map((message) => wordFor(message)),
  quorumCost: plan.quorumCost && { ...plan.quorumCost, message: wordFor(plan.quorumCost.message) },
});

/** What the install has to do. */
export interface Steps extends Continuity {
  readonly summary: MemberPlan;
  /** Whether the machine already has these settings and files. */
  readonly isUnchanged: boolean;
  readonly needsRestart: boolean;
  /** Files that are in the way and that no install has written. */
  readonly foreignFiles: readonly string[];
}

function shown(name: string, value: string | undefined): string {
  if (value === undefined) return 'unset';
  if (value === '') return 'empty';
  // Only of the daemon's own flags and switches do we know what they hold.
  const isSecret =
    !(name.startsWith('ETCD_') || SWITCHES.includes(name)) ||
    isSecretName(name) ||
    name.endsWith('_USER') ||
    /AGE-(SECRET|PLUGIN)/i.test(value);
  return isSecret ? 'a hidden value' : redactUrls(value);
}

function describeSettings(before: Settings, after: Settings): string[] {
  return [...new Set([...after.keys(), ...before.keys()])]
    .filter((name) => name !== LABEL_VARIABLE && before.get(name) !== after.get(name))
    .map(
      (name) =>
        `${name} changes from ${shown(name, before.get(name))} to ${shown(name, after.get(name))}`,
    );
}

function describeData(
  { keepsData, takesOver, bringsRestore, copy }: Continuity,
  { data, installed }: Facts,
): string[] {
  if (takesOver)
    return [`it is taken over with its data in ${data.dir}, and then runs as the user etcd`];
  if (keepsData) return [];
  const at = copy.manifest.startRevision;
  const source = copy.manifest.snapshot === undefined ? 'the backup' : 'the snapshot';
  const restore = `it restores ${source}${at === undefined ? '' : `, and begins at revision ${at}`}`;
  return [
    ...data.holding.map((folder) => `the data in ${folder} are set aside`),
    bringsRestore ? restore : installed ? 'it begins anew' : 'it is new on this machine',
  ];
}

function quotaRefusal(
  { copy, keepsData }: Continuity,
  { installed, storeBytes = 0 }: Facts,
): Message | undefined {
  const quota = configOf(copy.settings).quotaBytes;
  const before = configOf(installed?.settings ?? new Map()).quotaBytes;
  if (!keepsData || quota === before) return undefined;
  if (quota < 0 || quota > storeBytes || (before > 0 && quota > before)) return undefined;
  return say`the store takes ${storeBytes} bytes, so a quota of ${quota} would stop all writes. Choose a larger one, or first compact and defragment`;
}

function revocationRefusal({ unrevoked }: TrustChange): Message | undefined {
  if (unrevoked.length === 0) return undefined;
  return [
    `this folder would make revoked certificates valid again. Use the current copy of the cluster's folder, and keep its settings for ${REVOKED_FILE}. `,
    ...say`If that copy is lost, run ${onFolder('revoke', ...unrevoked.flatMap((each) => ['--serial', each]))}`,
  ];
}

export function planMember(given: MemberCopy, facts: Facts, consent: Consent): Steps {
  const change = continuityOf(given, facts);
  const { copy, isSameMember, keepsData, takesOver, hasStarted } = change;
  const { manifest, folder } = copy;
  const { places, installed, isRunning, programs } = facts;
  const own = isSameMember ? installed : undefined;
  const settings = localSettings(copy.settings, places);
  const differing = [...copy.files]
    .filter(([name]) => !(hasStarted && manifest.secrets.includes(name)))
    .filter(
      ([name, content]) => facts.files.get(join(places.files, name))?.equals(content) !== true,
    )
    .map(([name]) => name);
  const foreignFiles = installed
    ? []
    : [
        ...facts.foreignFiles,
        ...(facts.hasSettings ? [places.settings] : []),
        ...differing
          .map((name) => join(places.files, name))
          .filter((path) => facts.files.has(path)),
      ];
  const trust = trustChangeOf(copy, { ...facts, installed: own });
  const isUpgrade = own !== undefined && own.manifest.programs !== programs;
  const needsRestart =
    own === undefined ||
    !keepsData ||
    own.isEdited ||
    isUpgrade ||
    facts.isUnitChanged ||
    trust.dropsCa ||
    differInEffect(own.settings, settings, hasStarted);
  const restarts = needsRestart || facts.isRestartDue;
  const when = (holds: boolean, line: string): string[] => (holds ? [line] : []);
  const changes = [
    ...when(
      isOfOtherCluster(change, facts),
      `the member ${installed?.manifest.name ?? ''} of another cluster loses this machine`,
    ),
    ...describeData(change, facts),
    ...foreignFiles.map((path) => `${path} is set aside`),
    ...when(
      isUpgrade,
      `the programs change from ${own?.manifest.programs ?? 'release 0.5.0'} to ${programs}`,
    ),
    ...when(own !== undefined && facts.isUnitChanged && !isUpgrade, 'the unit changes'),
    ...(own ? describeSettings(own.settings, settings) : []),
    ...when(
      own !== undefined && differing.length > 0,
      `these files change: ${differing.join(', ')}`,
    ),
    ...when(
      own !== undefined && trust.newlyRevoked > 0,
      `the number of revoked certificates grows by ${trust.newlyRevoked}`,
    ),
    ...when(trust.dropsCa, 'a CA is no longer trusted, and the restart ends its connections'),
  ];
  const refusals = [
    own && ancestryRefusal(copy, own),
    ...facts.obstacles,
    revocationRefusal(trust),
    quotaRefusal(change, facts),
    dataRefusal(change, facts, foreignFiles, consent),
  ].filter((each) => each !== undefined);
  const risksQuorum = keepsData && isRunning && !trust.dropsAllCas;
  const staysStopped = isSameMember && facts.isInMaintenance === true && !isRunning;
  const summary: MemberPlan = {
    format: 1,
    name: manifest.name,
    action: staysStopped ? 'keep' : !isRunning ? 'start' : restarts ? 'restart' : 'keep',
    changes: [
      ...changes,
      ...when(isRunning && restarts && changes.length === 0, 'a restart is due'),
    ],
    warnings: [
      ...when(
        installed?.isEdited === true,
        `${places.settings} was edited on the machine, and will be replaced`,
      ),
      ...facts.warnings,
    ],
    refusals: refusals.length > 0 ? refusals : facts.occupied,
    quorumCost: risksQuorum
      ? quorumCost({ name: manifest.name, folder, restarts }, facts.voters)
      : undefined,
    isReady: facts.isReady && keepsData,
    isLeader: facts.isLeader,
    revokesOwn: trust.revokesOwn,
    dropsAllCas: trust.dropsAllCas,
    isInMaintenance: staysStopped || undefined,
    assumesStop: consent.stopped && true,
  };
  const isUnchanged = !needsRestart && !takesOver && changes.length === 0;
  return { ...change, summary, isUnchanged, needsRestart, foreignFiles };
}

/** The lines that tell the operator what will happen to this member. `place` follows its name. */
export function describePlan(
  { name, action, changes, warnings, isLeader, isInMaintenance }: MemberPlan,
  place: string = '',
): string[] {
  const kept = changes.length === 0 ? 'stays as it is' : 'keeps running';
  const verb =
    isInMaintenance === true
      ? 'stays stopped for maintenance'
      : { keep: kept, restart: 'restarts', start: 'starts' }[action];
  return [
    `${name}${place}${isLeader ? ', the leader,' : ''} ${verb}${changes.length > 0 ? ':' : '.'}`,
    ...changes.map((change) => `  - ${change}`),
    ...warnings.map((warning) => `  Warning: ${warning}.`),
  ];
}
