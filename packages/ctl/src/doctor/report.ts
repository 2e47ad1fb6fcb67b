/** The output of `doctor`, as text and as JSON. */
import { shellWord } from '@kv/base/shell';
import { fromText } from '@kv/cli';
import { object } from '../print/json-shapes.js';
import { always, type Json } from '../print/json-value.js';
import { unsupported } from '../print/printer.js';
import type { Report } from '../print/reports.js';
import type {
  CheckResult,
  Diagnosis,
  EndpointIdentity,
  ReportedFinding,
} from './judge/diagnose.js';
import type { Restart, Step } from './judge/finding.js';
import { counted } from './judge/text.js';

type CommandOf = (steps: readonly Step[]) => string;

export function reportOf(diagnosis: Diagnosis, commandOf: CommandOf): Report {
  const paragraphs = [
    ...diagnosis.findings.map((finding) => findingLines(finding, commandOf)),
    gapLines(diagnosis.checks),
    summaryLines(diagnosis),
  ].filter((lines) => lines.length > 0);
  return {
    header: undefined,
    text: fromText(paragraphs.map((lines) => `${lines.join('\n')}\n`).join('\n')),
    json: () => jsonOf(diagnosis, commandOf),
    bytes: () => unsupported('protobuf'),
  };
}

function findingLines(finding: ReportedFinding, commandOf: CommandOf): readonly string[] {
  const { severity, id, summary, evidence, advice, steps, restarts } = finding;
  return [
    `${severity.toUpperCase()} ${id}: ${summary}`,
    ...evidence.map((line) => `  - ${line}`),
    `  Fix: ${advice}`,
    ...(steps.length > 0 ? [`    ${commandOf(steps)}`] : []),
    ...restarts.map(
      ({ label, settings }) => `    Restart ${label} with: ${settings.map(shellWord).join(' ')}`,
    ),
  ];
}

/** One member that is down limits most checks, so the checks are grouped by reason. */
function gapLines(checks: readonly CheckResult[]): readonly string[] {
  const reasons = new Set(checks.flatMap(({ notChecked }) => notChecked));
  const lines = [...reasons].map((reason) => {
    const limited = checks.filter(({ notChecked }) => notChecked.includes(reason));
    return `  - ${limited.map(({ name }) => name).join(', ')}: ${reason}`;
  });
  return lines.length === 0 ? [] : ['Not checked:', ...lines];
}

function summaryLines({ status, examined, findings, checks }: Diagnosis): readonly string[] {
  // A check that has only made a note counts as passed, but the report would contradict itself by listing it.
  const passed = checks
    .filter(
      ({ name, status }) => status === 'passed' && !findings.some(({ check }) => check === name),
    )
    .map(({ name }) => name);
  const count = (severity: string): number =>
    findings.filter((each) => each.severity === severity).length;
  const incomplete = checks.filter(({ notChecked }) => notChecked.length > 0).length;
  return [
    ...(passed.length > 0 ? [`Passed: ${passed.join(', ')}`] : []),
    status === 'unknown'
      ? 'No member could be examined.'
      : `Examined ${counted(examined.length, 'member')}: ${count('critical')} critical, ${counted(count('warning'), 'warning')}, ${counted(incomplete, 'incomplete check')}.`,
  ];
}

function identityJson({ endpoint, memberId, identity }: EndpointIdentity): Json {
  return object(
    always('endpoint', fromText(endpoint)),
    always('memberId', fromText(memberId)),
    always('identity', identity === undefined ? null : fromText(identity)),
  );
}

function taskJson({ memberId, name, cause }: NonNullable<ReportedFinding['task']>): Json {
  return object(
    always('memberId', fromText(memberId)),
    always('name', fromText(name)),
    always('cause', fromText(cause)),
  );
}

function jsonOf(diagnosis: Diagnosis, commandOf: CommandOf): Json {
  const { status, examined, identities = [], findings, checks } = diagnosis;
  const restartJson = ({ memberId, label, settings }: Restart): Json =>
    object(
      always('memberId', fromText(memberId)),
      always('member', fromText(label)),
      always('settings', settings.map(fromText)),
    );
  const findingJson = (finding: ReportedFinding): Json =>
    object(
      always('id', finding.id),
      always('severity', finding.severity),
      always('check', finding.check),
      always('summary', fromText(finding.summary)),
      always('evidence', finding.evidence.map(fromText)),
      always('advice', fromText(finding.advice)),
      always('command', finding.steps.length > 0 ? fromText(commandOf(finding.steps)) : null),
      always('restarts', finding.restarts.map(restartJson)),
      finding.task && always('task', taskJson(finding.task)),
    );
  const checkJson = (check: CheckResult): Json =>
    object(
      always('name', check.name),
      always('status', check.status),
      always('notChecked', check.notChecked.map(fromText)),
    );
  return object(
    always('status', status),
    always('examined', examined.map(fromText)),
    always('findings', findings.map(findingJson)),
    always('checks', checks.map(checkJson)),
    always('identities', identities.map(identityJson)),
  );
}
