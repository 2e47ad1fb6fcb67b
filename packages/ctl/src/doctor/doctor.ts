/** `doctor`: gathers facts about a cluster, judges them, and prints the findings. It changes nothing. */
import { fromText, quote, toText, type FlagSet } from '@kv/cli';
import type { RawClient } from '@kv/client/raw';
import { TIMER_MS_MAX, isSecure, type ClientConfig } from '../connect/config.js';
import { Clients } from '../connect/connect.js';
import { readTls } from '../connect/tls-files.js';
import type { CommandContext } from '../context.js';
import { ExitCode, badArgs } from '../exit.js';
import { unsupported } from '../print/printer.js';
import { commandLine } from './command-line.js';
import { folderFacts } from './gather/folder.js';
import { gather } from './gather/gather.js';
import type { Place } from './gather/visit.js';
import { diagnose, type Diagnosis } from './judge/diagnose.js';
import { isFindingId, type FindingId } from './judge/finding.js';
import { reportOf } from './report.js';

/** Findings have codes of their own, so that a script can tell them from a mistake in its command line. */
const EXIT_CODES: Readonly<Record<Diagnosis['status'], ExitCode>> = {
  ok: ExitCode.success,
  unknown: ExitCode.badConnection,
  warning: 6,
  critical: 7,
};

export async function doctor(context: CommandContext): Promise<ExitCode> {
  const { flags, io, environment } = context;
  if (context.args.length > 0) throw badArgs('doctor command accepts no arguments');
  const ignored = ignoredIds(flags);
  const limits = {
    backupAgeMs: durationMs(flags, 'max-backup-age'),
    verificationAgeMs: durationMs(flags, 'max-verification-age'),
  };
  const sampleMs = Math.min(durationMs(flags, 'sample-interval'), TIMER_MS_MAX);
  const { config, printer, folder } = await context.configure();
  if (printer.format !== 'simple' && printer.format !== 'json') unsupported(printer.format);
  const given = givenPlaces(config);
  if ((config.tls.cert === '') !== (config.tls.key === '')) {
    throw badArgs('--cert and --key must be given together');
  }
  const material = await readTls(config.tls);
  const roundMs = Math.min(Math.ceil(config.dialTimeoutMs + config.commandTimeoutMs), TIMER_MS_MAX);

  // Failed attempts become findings, so the clients do not log them.
  const clients = new Clients(config, { ...io, stderr: () => undefined }, () => undefined);
  const connect = (place: Place): Promise<RawClient> => {
    // A user who chose TLS has not agreed to send credentials to a plaintext URL from the member list.
    const isExposed = !place.isTls && given.every(({ isTls }) => isTls);
    if (isExposed && (config.auth ?? config.token) !== undefined) {
      return Promise.reject(new Error('credentials are not sent to a URL without TLS'));
    }
    // Without credentials, such a member is still examined, so that the missing TLS is reported as a finding.
    const tls = isExposed ? { ...config.tls, allowsPlaintext: true } : config.tls;
    return clients.connect([fromText(place.url)], { ...config, tls, dialTimeoutMs: roundMs });
  };
  try {
    const facts = await gather({
      given,
      material,
      httpUrls: config.httpUrls,
      connect,
      roundMs,
      sampleMs,
    });
    const known = folder && folderFacts(toText(folder.path), facts, io.isInteractive === true);
    const diagnosis = diagnose({ ...facts, folder: known }, limits, ignored);
    printer.report(reportOf(diagnosis, (steps) => commandLine(steps, flags, environment, folder)));
    return EXIT_CODES[diagnosis.status];
  } finally {
    await clients.close();
  }
}

function givenPlaces({ endpoints, tls }: ClientConfig): readonly Place[] {
  if (endpoints.length === 0) throw badArgs('doctor command needs at least one endpoint');
  return [...new Set(endpoints)].map((endpoint) => {
    // The report repeats the endpoints, and ends up in logs.
    if (endpoint.includes('@') && !/^unixs?:/.test(endpoint)) {
      throw badArgs('credentials do not belong in --endpoints: use --user');
    }
    return { url: toText(endpoint), isGiven: true, isTls: isSecure(endpoint, tls) };
  });
}

function ignoredIds(flags: FlagSet): readonly FindingId[] {
  return flags.strings('ignore').map((id) => {
    if (!isFindingId(id)) throw badArgs(`--ignore: no finding has the ID ${quote(id)}`);
    return id;
  });
}

function durationMs(flags: FlagSet, name: string): number {
  const nanoseconds = flags.duration(name);
  if (nanoseconds < 0n) throw badArgs(`--${name} must not be negative`);
  return Number(nanoseconds) / 1e6;
}
