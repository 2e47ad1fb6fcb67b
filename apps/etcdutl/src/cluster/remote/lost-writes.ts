/** Finds the old disks with writes that the cluster lacks, for `status`. It makes the same comparison as `kvctl salvage`. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { errorOf } from '@kv/base';
import { OLD_MACHINES_MS } from '@kv/base/recipe';
import { withJanitor } from '../../janitor.js';
import type { Draft } from '../folder/draft.js';
import { asRoot } from '../folder/keys.js';
import type { Connection } from '../folder/ports.js';
import { descriptionOf } from '../folder/render.js';
import { asLoggedIn } from '../folder/running-cluster.js';
import type { Description } from '../model/description.js';
import type { Observation } from '../model/observation.js';
import {
  forkFinding,
  formerMembersOf,
  lostWritesFinding,
  oldStoresOf,
  type Loss,
  type OldStore,
} from '../plan/old-disks.js';
import type { Finding } from '../plan/status.js';
import { formerHostOf } from './former-host.js';
import type { Host } from './host.js';
import { sightMachine, type Hosts } from './observe.js';
import type { HostOf } from './open-hosts.js';

/** The comparison copies the whole store, and `status` has to stay quick. */
const COMPARED_BYTES_MAX: number = 128 * 2 ** 20;
const REQUEST_MS = 10_000;

interface Looking {
  readonly hosts: Hosts;
  readonly open: HostOf;
  readonly reportMs: number | undefined;
  /** The members to examine. The default is all, including former ones. */
  readonly names: readonly string[] | undefined;
}

/** Returns undefined if the cluster has had the last state of every key. */
async function lossOn(
  host: Host,
  store: OldStore,
  description: Description,
  connection: Connection,
): Promise<Loss | undefined> {
  if ((store.bytes ?? 0) > COMPARED_BYTES_MAX)
    return { doubt: 'they are too large to compare now' };
  const [{ printDisk }, { compareHistories }] = await Promise.all([
    import('./old-history.js'),
    import('@kv/ctl/lost-writes'),
  ]);
  const pieces: Buffer[] = [];
  const stdout = (bytes: string | Uint8Array): void => {
    pieces.push(typeof bytes === 'string' ? Buffer.from(bytes, 'latin1') : Buffer.from(bytes));
  };
  const warnings: string[] = [];
  const warn = (line: string): void => void warnings.push(line);
  await withJanitor(() => printDisk(host, store, { description, io: { stdout }, warn }));
  const lines = Buffer.concat(pieces).toString('latin1').trimEnd().split('\n');
  const { fork, steps, writtenBack } = await asLoggedIn(connection, REQUEST_MS, ({ raw: client }) =>
    compareHistories(
      { client, config: { commandTimeoutMs: REQUEST_MS } },
      Readable.from(lines)[Symbol.asyncIterator](),
    ),
  );
  // A key that was written back may lack its lease, or may have been changed again since.
  const { length: keys } = steps.filter(
    ({ conflict, before, after }) => conflict !== 'had_value' && before?.value !== after?.value,
  );
  if (keys === 0) return warnings.length > 0 ? { doubt: 'their WAL cannot be read' } : undefined;
  return fork === undefined
    ? { doubt: 'the point of their fork is not known any more' }
    : { keys, wasSalvaged: writtenBack.length > 0 };
}

/** Without a quorum there is nothing to compare with, and `recover` examines the disks. A former machine that stays silent is no problem. */
export async function lostWriteFindings(
  draft: Draft,
  { dir, nowMs, members }: Observation,
  { hosts, open, reportMs, names }: Looking,
): Promise<Finding[]> {
  const description = descriptionOf(draft);
  const serving = description.members.filter(({ name }) => {
    const direct = members.find((each) => each.name === name)?.direct;
    if (direct?.state !== 'responds' || !direct.hasQuorum) return false;
    return direct.etcdId === (description.etcdId ?? direct.etcdId);
  });
  if (serving.length === 0) return [];
  await using stack = new AsyncDisposableStack();
  const former = (names ? [] : formerMembersOf(description, nowMs - OLD_MACHINES_MS))
    .filter(({ name }) => existsSync(join(dir, name)))
    .map(async (member) => {
      const host = stack.use(formerHostOf(dir, open, description, member));
      return { member, isFormer: true, host, machine: await sightMachine(host, reportMs) };
    });
  const present = description.members
    .filter(({ name }) => names?.includes(name) ?? true)
    .map((member) => ({
      member,
      isFormer: false,
      host: hosts.of(member.name),
      machine: members.find(({ name }) => name === member.name)?.machine,
    }));
  const findings: Finding[] = [];
  for (const { host, machine, ...owner } of [...present, ...(await Promise.all(former))]) {
    const report = machine?.state === 'seen' ? machine.report.member : undefined;
    const fork = forkFinding(description, owner.member, report);
    if (fork !== undefined) findings.push(fork);
    for (const store of oldStoresOf(description, report)) {
      const loss = await lossOn(host, store, description, asRoot(draft, serving)).catch(
        (error: unknown) => ({ doubt: `they could not be compared (${errorOf(error).message})` }),
      );
      if (loss !== undefined) findings.push(lostWritesFinding(dir, { ...owner, store }, loss));
    }
  }
  return findings;
}
