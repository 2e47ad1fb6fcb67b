/** Founds the cluster again from one copy. It is a restore of a snapshot, with the machines that exist. */
import { errorOf } from '@kv/base';
import { failure, Hint } from '../../utility.js';
import { Draft } from '../folder/draft.js';
import { BACKUP_KEY_FILE, withBackupTarget } from '../folder/keys.js';
import {
  draftNewHistory,
  foundedIdOf,
  knownRevisionOf,
  type Beginning,
} from '../folder/new-history.js';
import { FETCHED_COPY, type Tried } from '../folder/ports.js';
import { withoutRestore } from '../folder/prepared-restore.js';
import { descriptionOf } from '../folder/render.js';
import type { Copy, ExportOrder } from '../model/copies.js';
import { reborn, type Description } from '../model/description.js';
import type { Candidate } from '../plan/candidates.js';
import { applyFolder, rehearseApply } from '../remote/apply.js';
import type { Findings, Reader } from './gather.js';
import { remainsOf } from './remains.js';
import type { Acting } from './resume.js';
import type { Refounding } from './wording.js';

export interface RefoundOptions extends Acting {
  /** The snapshot file, if the plan has no other source. */
  readonly from?: string | undefined;
  readonly target: string | undefined;
  readonly seenRevision?: number | undefined;
}

/** A copy that has passed a test restore, and lies in the folder as `STAGED_SNAPSHOT`. A snapshot file has no `source`. */
export interface Fetched {
  readonly tried: Tried;
  readonly source: Candidate | undefined;
}

/** What a new founding is made of. */
export interface Founding {
  readonly present: Description;
  readonly findings: Findings;
  readonly plan: Refounding;
}

function trySnapshot(draft: Draft, from: string): Promise<Tried> {
  const keys = draft.read(BACKUP_KEY_FILE);
  const targets = { target: undefined, formerTarget: undefined, settings: {} };
  return draft.ports.trySnapshot({ from, keys, skipsHashCheck: false, ...targets });
}

function orderOf(
  draft: Draft,
  candidate: Candidate,
  { settings, target = '' }: Reader,
): ExportOrder {
  const { last } = candidate.copy;
  if (candidate.kind === 'disk')
    return { from: 'disk', folder: candidate.copy.folder, last, settings };
  const keys = draft.read(BACKUP_KEY_FILE) ?? '';
  return { from: 'backup', target, history: candidate.id, last, settings, keys };
}

/** Brings the first usable one of these equal copies into the folder, and restores it as a test. */
async function fetchFirst(
  draft: Draft,
  { members, restore }: Description,
  sources: readonly Candidate[],
  { readers }: Findings,
  { print }: RefoundOptions,
): Promise<Fetched> {
  const attempts = sources.flatMap(
    (source): { source: Candidate; fetch: () => Promise<string> }[] => {
      if (source.kind === 'prepared') {
        const path = draft.shown(`${members[0]?.name ?? ''}/${restore?.snapshot?.name ?? ''}`);
        return [{ source, fetch: () => Promise.resolve(path) }];
      }
      return (readers.get(source) ?? []).map((reader) => ({
        source,
        async fetch() {
          await reader.examiner.exportCopy(
            orderOf(draft, source, reader),
            draft.shown(FETCHED_COPY),
          );
          return draft.shown(FETCHED_COPY);
        },
      }));
    },
  );
  const problems = new Set<string>();
  for (const { source, fetch } of attempts) {
    print(`Fetching and testing ${source.id}.`);
    try {
      return { tried: await trySnapshot(draft, await fetch()), source };
    } catch (error) {
      problems.add(`${source.id}: ${errorOf(error).message}`);
    } finally {
      draft.ports.files.remove(FETCHED_COPY);
    }
  }
  throw failure(
    ['the chosen copy cannot be restored, so no data were touched:', ...problems].join('\n'),
    new Hint('correct that, and repeat the command. To accept an older copy, name it with --from.'),
  );
}

export async function fetchCopy(
  draft: Draft,
  { present, findings, plan }: Founding,
  options: RefoundOptions,
): Promise<Fetched> {
  if (plan.sources !== 'file') return fetchFirst(draft, present, plan.sources, findings, options);
  return { tried: await trySnapshot(draft, options.from ?? ''), source: undefined };
}

const summaryOf = ({ etcdId, identity, last, committed, timeMs }: Copy): Copy => ({
  etcdId,
  identity,
  last,
  committed,
  timeMs,
});

async function draftFounding(
  draft: Draft,
  { present, findings, plan }: Founding,
  { tried, source }: Fetched,
  { target, seenRevision }: RefoundOptions,
): Promise<Beginning> {
  const old = withoutRestore(present);
  const members = plan.founders.map(({ member }) => reborn(member, member, draft.ports.newId()));
  const founders = { ...old, members, highestRevision: knownRevisionOf(present) };
  const remains = remainsOf(findings, source?.id);
  const described = await Promise.all([present, old].map(foundedIdOf));
  return draftNewHistory(draft, present, {
    next: target === undefined ? founders : await withBackupTarget(draft, founders, target),
    source: {
      ...tried,
      lines: [],
      restore: { ...tried.restore, recovered: source && summaryOf(source.copy) },
    },
    remains,
    seenRevision,
    superseded: [...new Set([...described, ...remains.clusterIds])],
  });
}

const CONSENT = { setsAside: true };

/** Throws if the folder or a founder would refuse what `refound` is about to do. It changes nothing. */
export async function rehearse(
  { ports }: Draft,
  founding: Founding,
  fetched: Fetched,
  options: RefoundOptions,
): Promise<Beginning> {
  const draft = new Draft(ports);
  const beginning = await draftFounding(draft, founding, fetched, options);
  const running = founding.findings.sites.filter(({ installed }) => installed?.isRunning === true);
  const stopped = running.map(({ member }) => member.name);
  await rehearseApply(draft, { ...options, names: [], consent: CONSENT }, stopped);
  return beginning;
}

/** The old members must be stopped. No machine's data are touched before every founder has accepted its plan once more. */
export async function refound(
  draft: Draft,
  founding: Founding,
  fetched: Fetched,
  options: RefoundOptions,
): Promise<Description> {
  await draftFounding(draft, founding, fetched, options);
  draft.write();
  await applyFolder(draft, { ...options, names: [], isDryRun: false, consent: CONSENT }).catch(
    (error: unknown) => {
      throw failure(
        errorOf(error).message,
        new Hint(
          "the recovery is not complete. It has stopped the old members that it could reach, and deleted no data. Remove the cause, and repeat this command. To go on without a machine, add --without NAME. If the backup's target is gone, name a new one with --backup.",
        ),
      );
    },
  );
  return descriptionOf(draft);
}
