/** Runs `kvctl doctor`, reads its report, and carries out its remedies as they are printed. */
import { eventually, shell, type Member, type Output } from '@kv/harness';
import { expect } from 'vitest';

export interface Finding {
  readonly id: string;
  readonly severity: string;
  readonly summary: string;
  readonly evidence: readonly string[];
  readonly command: string | null;
  readonly task?: { readonly name: string; readonly cause: string };
}

export interface Report {
  readonly code: number;
  readonly ids: readonly string[];
  readonly examined: readonly string[];
  readonly findings: readonly Finding[];
  readonly checks: readonly { name: string; status: string; notChecked: readonly string[] }[];
}

/** Runs a command line with time limits for `kvctl` that allow for a busy machine. A printed remedy has no flags for them. */
export function runLine(line: string): Promise<Output> {
  return shell(line, { env: { ETCDCTL_COMMAND_TIMEOUT: '30s', ETCDCTL_DIAL_TIMEOUT: '10s' } });
}

export async function succeedLine(line: string): Promise<string> {
  const { code, stdout, stderr } = await runLine(line);
  expect(code, `${line}\n${stdout}${stderr}`).toBe(0);
  return stdout;
}

export const kvctlFor = (...members: readonly Member[]): string =>
  `kvctl --endpoints=${members.map(({ clientUrl }) => clientUrl).join()}`;

/** `kvctl` is the command with its connection flags. */
export async function examine(kvctl: string, flags = ''): Promise<Report> {
  const { code, stdout, stderr } = await runLine(
    `${kvctl} doctor -w json --sample-interval=10ms ${flags}`,
  );
  expect(stderr).toBe('');
  const report = JSON.parse(stdout) as Omit<Report, 'code' | 'ids'>;
  return { ...report, code, ids: report.findings.map(({ id }) => id) };
}

/** Waits until the report has all of these findings. */
export function expectFound(kvctl: string, ...ids: readonly string[]): Promise<Report> {
  return eventually(async () => {
    const report = await examine(kvctl);
    expect(report.ids).toEqual(expect.arrayContaining([...ids]));
    return report;
  });
}

export function expectHealthy(kvctl: string): Promise<Report> {
  return eventually(async () => {
    const report = await examine(kvctl);
    expect(report.findings.filter(({ severity }) => severity !== 'info')).toEqual([]);
    expect(report.code).toBe(0);
    return report;
  });
}

export function commandOf({ findings }: Report, id: string): string {
  return findings.find((finding) => finding.id === id)?.command ?? `exit 99 # no command for ${id}`;
}

/** Waits for the finding, runs its command as printed, and waits until the finding is gone. */
export async function expectCured(kvctl: string, id: string): Promise<Report> {
  // A cluster refuses changes of its members for five seconds after they have connected.
  await eventually(async () => succeedLine(commandOf(await examine(kvctl), id)));
  return eventually(async () => {
    const report = await examine(kvctl);
    expect(report.ids).not.toContain(id);
    expect(report.examined).not.toEqual([]);
    return report;
  });
}

/**
 * Waits for the finding in the report for people, and restarts each member that it names with exactly the printed settings, one at a time.
 * Returns those lines. A restart also resets a member's measurements, so the caller must provoke the problem again before it expects a cure.
 */
export async function restartAsPrinted(
  kvctl: string,
  id: string,
  members: readonly Member[],
  flags = '',
): Promise<readonly string[]> {
  const lines = await eventually(async () => {
    const { stdout } = await runLine(`${kvctl} doctor --sample-interval=10ms ${flags}`);
    const finding = stdout.split('\n\n').find((text) => text.split(/:? /)[1] === id) ?? '';
    const found = [...finding.matchAll(/^ {4}Restart member (\S+) \(\w+\) with: (.*)$/gm)];
    expect(found, stdout).not.toEqual([]);
    return found;
  });
  for (const [, name, text = ''] of lines) {
    const member = members.find((each) => each.name === name);
    if (member === undefined) throw new Error(`no member is called ${name}`);
    // The shell splits the text, as it would on the member's command line.
    const words = (await succeedLine(`printf '%s\\n' ${text}`)).trimEnd().split('\n');
    await member.stop();
    for (const word of words) {
      const [, variable, value] = /^(\w+)=(.*)$/.exec(word) ?? [];
      if (variable === undefined) member.args = [...member.args, word];
      else member.env = { ...member.env, [variable]: value };
    }
    await member.start();
  }
  return lines.map(([, name = '', text = '']) => `${name}: ${text}`);
}
