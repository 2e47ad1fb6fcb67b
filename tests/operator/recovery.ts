/** The operator follows the product's advice until the cluster is healthy, and the campaign checks the promises on the way and at the end. */
import { adviceInLog, adviceOfDoctor, runDoctor, type Advice } from './advice.js';
import { readWrites, type Written } from './clients.js';
import { FEATURES, FEATURE_NAMES } from './features.js';
import { mayFound } from './gaps.js';
import { Violation } from './ledger.js';
import type { Machine } from './machine.js';
import { assertEncrypted, verifyWithKey } from './encryption.js';
import { forgetBackups, saveSnapshot, saveSnapshotBy } from './procedures.js';
import { remediesOf, type Remedy } from './remedies.js';
import { PATIENCE_MS, type Site } from './site.js';

/** Advice that has been followed this often in one recovery is circular. */
const ATTEMPTS_MAX = 5;
/** How long the operator watches the members before asking `doctor`, and between two runs. Each run costs CPU time. */
const DOCTOR_PAUSE_MS = 4000;

/** Resolves when all machines of the fleet serve as voters of one cluster, and that cluster has every write that it must have. */
export async function recover(site: Site): Promise<void> {
  site.endOutages();
  const attempts = new Map<string, number>();
  const attemptsOf = ({ name }: Remedy): number => attempts.get(name) ?? 0;
  let followedMs = performance.now();
  for (;;) {
    await awaitStarts(site);
    const isQuiet = site.fleet.every(({ isRunning }) => isRunning);
    if (await site.within(isQuiet ? DOCTOR_PAUSE_MS : 0, () => isHealthy(site))) break;
    await checkTwoClusters(site);
    const { advices, options } = await currentAdvice(site, (remedy) => attemptsOf(remedy) === 0);
    const [option] = options.toSorted((a, b) => attemptsOf(a.remedy) - attemptsOf(b.remedy));
    const fail = (problem: string): Violation =>
      new Violation(
        'advice helps',
        [problem, ...advices.map(({ source, text }) => `${source}: ${text}`)].join('\n  '),
      );
    if (option === undefined) {
      if (performance.now() - followedMs > PATIENCE_MS)
        throw fail('the cluster is not healthy, and no advice applies');
      await site.elapse(1000);
      continue;
    }
    const { remedy, advice } = option;
    if (attemptsOf(remedy) >= ATTEMPTS_MAX)
      throw fail(`the advice to ${remedy.name} leads in a circle`);
    // The operator gives the cluster some time before trying the same thing again.
    if (await site.within(attemptsOf(remedy) * 2000, () => isHealthy(site))) break;
    attempts.set(remedy.name, attemptsOf(remedy) + 1);
    await follow(site, advice, remedy);
    followedMs = performance.now();
  }
  await checkpoint(site);
}

interface Option {
  readonly advice: Advice;
  readonly remedy: Remedy;
}

/** Reads the logs, and also asks `doctor` unless a log has advice that is `isEnough`. */
export async function currentAdvice(
  site: Site,
  isEnough: (remedy: Remedy) => boolean,
): Promise<{ readonly advices: readonly Advice[]; readonly options: readonly Option[] }> {
  const read = async (ofDoctor: readonly Advice[]): ReturnType<typeof currentAdvice> => {
    const serving = await site.serving();
    const others = site.fleet.filter((machine) => !serving.includes(machine));
    const advices = [...others.flatMap((machine) => adviceInLog(site, machine)), ...ofDoctor];
    const options = advices.flatMap((advice) =>
      remediesOf({ site, advice, serving }).map((remedy) => ({ advice, remedy })),
    );
    return { advices, options };
  };
  const ofLogs = await read([]);
  return ofLogs.options.some(({ remedy }) => isEnough(remedy))
    ? ofLogs
    : read(await adviceOfDoctor(site));
}

/** Carries out a remedy. A cluster that accepted writes before must accept them afterwards. */
export async function follow(site: Site, { source }: Advice, remedy: Remedy): Promise<void> {
  const wasServing = (await site.serving()).length > 0;
  site.note(`${source} advises: ${remedy.name}`);
  site.count(`event: advice of ${source.startsWith('doctor') ? 'doctor' : 'a log'} is followed`);
  await remedy.run();
  if (
    !wasServing ||
    (await site.within(PATIENCE_MS, async () => (await site.serving()).length > 0))
  )
    return;
  throw new Violation(
    'advice helps',
    `the cluster served before the operator followed ${source} (${remedy.name}), and no longer does`,
  );
}

/** Waits until each running member has got far enough to have something to say. */
export async function awaitStarts(site: Site, machines = site.fleet): Promise<void> {
  const hasSpoken = ({ isRunning, isPaused, lines }: Machine): boolean =>
    !isRunning ||
    isPaused ||
    lines.some(
      (line) => 'hint' in line || /^now serving peer|^autopilot |^waiting /.test(line.msg),
    );
  await site.within(15_000, () => machines.every(hasSpoken));
  // The exit of a process can be reported before the end of its log has been read.
  for (const machine of machines) if (!machine.isRunning) await machine.process?.exit;
  checkFoundings(site);
}

/** A member that starts without data under an ID that has run before has founded its cluster again. */
function checkFoundings(site: Site): void {
  const idsIn = (lines: Machine['lines']): readonly unknown[] =>
    lines
      .filter(({ msg }) => msg.startsWith('now serving peer'))
      .map((line) => line['local-member-id']);
  for (const machine of site.fleet) {
    const { data, program, label, member } = machine;
    if (!machine.startedEmpty || data === 'intact' || program !== 'current') continue;
    if (!mayFound(machine) || site.isInGap(machine)) continue;
    const [id] = idsIn(machine.lines);
    if (
      id === undefined ||
      !member.processes.slice(0, -1).some(({ lines }) => idsIn(lines).includes(id))
    )
      continue;
    throw new Violation(
      'no second founding',
      `${label} has no data, and runs under its former ID again`,
    );
  }
}

async function isHealthy(site: Site): Promise<boolean> {
  checkFoundings(site);
  const { fleet, ledger } = site;
  if (!fleet.every(({ isReady }) => isReady)) return false;
  const serving = await site.probe();
  const [first, ...others] = serving.values();
  if (first === undefined || serving.size < fleet.length) return false;
  if (others.some((other) => !isSameCluster(first, other))) return false;
  if (first.origin !== ledger.production) {
    ledger.assertNothingReported();
    site.note('all machines serve a second founding, so the operator keeps it');
    site.count('event: a second founding replaces production');
    ledger.settleOn(first.origin);
    forgetBackups(site);
    await afterFounding(site);
    return false;
  }
  const isComplete = site.members.length === fleet.length && site.voters.length === fleet.length;
  return isComplete && fleet.every(({ data }) => data === 'intact');
}

const isSameCluster = (a: Written, b: Written): boolean =>
  a.origin === b.origin && a.clusterId === b.clusterId;

export async function afterFounding(site: Site): Promise<void> {
  for (const name of FEATURE_NAMES)
    if (site.features.includes(name)) await FEATURES[name].afterFounding?.(site);
}

/** If two clusters accept writes at the fleet's endpoints before and after a run of `doctor`, that run must have a critical finding. */
export async function checkTwoClusters(site: Site): Promise<void> {
  const isForked = async (): Promise<boolean> => {
    const [first, ...others] = (await site.probe()).values();
    return first !== undefined && others.some((other) => !isSameCluster(first, other));
  };
  // On a busy machine, a member can miss one run's timeout.
  for (let runs = 1; await isForked(); runs++) {
    const findings = await runDoctor(site);
    if (findings.some(({ severity }) => severity === 'critical')) {
      site.count('event: doctor reports two clusters');
      return;
    }
    const isComplete = !findings.some(({ id }) => id.endsWith('-unreachable'));
    if ((isComplete || runs === 3) && (await isForked())) {
      throw new Violation(
        'two clusters never serve unnoticed',
        `doctor finds only: ${findings.map(({ id }) => id).join(', ')}`,
      );
    }
  }
}

/** Compares every member's store with the ledger. */
async function checkpoint(site: Site): Promise<void> {
  const { ledger, fleet } = site;
  assertEncrypted(site);
  const count = ledger.size;
  let excused = 0;
  for (const machine of fleet) {
    let store: ReadonlyMap<string, number> | undefined;
    await site.until(`the store of ${machine.label} can be read`, async () => {
      store = await readWrites(machine).catch(() => undefined);
      return store !== undefined || !machine.isReady;
    });
    // Reading every value can uncover damage, which needs another recovery.
    if (store === undefined) return recover(site);
    excused = ledger.verify(machine.label, store, count);
  }
  for (const name of site.features) await FEATURES[name].check?.(site);
  ledger.settleOn(ledger.production ?? '');
  site.note(
    `healthy; ${count} writes and events checked, ${excused} writes lost with an excuse so far`,
  );
}

/** Makes sure that the operator has something to restore, as a nightly job would. The cluster must be healthy. */
export async function keepBackup(site: Site): Promise<void> {
  // The history is looked up each time, because a cluster that has lost entries in a known gap begins a new one.
  if (site.has('backup')) {
    const ours = site.fleet.filter(({ program }) => program !== 'etcd');
    const { stdout } = await site.shell(`${site.kvctl(ours)} backup status -w json`);
    site.history = /"history":"(\w+)"/.exec(stdout)?.[1];
  }
  await site.until('a snapshot is saved', async () => {
    if (site.history !== undefined || site.snapshot !== undefined) return true;
    const [machine] = await site.serving();
    return machine !== undefined && (await saveSnapshot(site, machine)) === undefined;
  });
  if (site.snapshot !== undefined) site.snapshot.isRescue = false;
}

/** At the end of a seed, `doctor` must agree that the cluster is healthy. */
export async function expectCleanReport(site: Site): Promise<void> {
  // The verification comes first, so that it does not use up the time that `doctor` is given.
  if (site.has('encryption')) await verifyWithKey(site);
  let problems: readonly string[] = [];
  const isClean = await site.within(PATIENCE_MS / 2, async () => {
    const findings = await runDoctor(site);
    problems = findings
      .filter(({ severity }) => severity !== 'info')
      .map(({ id, summary }) => `${id}: ${summary}`);
    // A member of etcd that leads writes no backup. That is no failure of a member, so no recovery has dealt with it.
    const move = findings.find(({ command }) => command?.includes(' move-leader ') === true);
    if (typeof move?.command === 'string') await site.shell(move.command);
    if (site.has('encryption') && findings.some(({ id }) => id === 'backup-unverified')) {
      await verifyWithKey(site);
    }
    if (problems.length > 0) await site.elapse(2000);
    return problems.length === 0;
  });
  if (!isClean)
    throw new Violation(
      'advice helps',
      `all members serve, but doctor reports ${problems.join(' ')}`,
    );
}

/** Runs the first command that `doctor` prints, without reading the text above it. If there is none, follows the first advice that applies. */
export async function runAdvice(site: Site): Promise<boolean> {
  await awaitStarts(site);
  const { advices, options } = await currentAdvice(site, () => false);
  const advice = advices.find(({ command }) => command !== undefined);
  if (advice?.command !== undefined) {
    const { command } = advice;
    const name = command.replaceAll(/ --\S+/g, '');
    const run = (): Promise<unknown> =>
      name.includes('snapshot save') ? saveSnapshotBy(site, command) : site.shell(command);
    await follow(site, advice, { name, run });
    site.count("event: doctor's command is run unread");
  } else if (options[0] !== undefined) await follow(site, options[0].advice, options[0].remedy);
  return advice !== undefined || options.length > 0;
}
