/** Finds helm, and the chart. */
import { existsSync, readdirSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { need, ROOT, run, succeed, type Output, type SkipReason } from '@kv/harness';

export const CHART: string = join(ROOT, 'deploy', 'chart');

/** helm is in the PATH, or else where `.ci/prepare` installs it. */
export const HELM: string | undefined = [
  ...(process.env['PATH'] ?? '').split(delimiter),
  join(ROOT, '.toolchain/helm/bin'),
]
  .map((folder) => join(folder, 'helm'))
  .find((file) => existsSync(file));

export const needHelm = (): SkipReason => need.available('helm', HELM !== undefined);

/** Packs the chart into the empty folder `out`, and returns its file. */
export async function packChart(out: string): Promise<string> {
  const flags = ['--only=chart', `--out=${out}`];
  await succeed(join(ROOT, 'scripts/package/main.mjs'), flags, { timeoutMs: 3_600_000 });
  return join(out, readdirSync(out)[0] ?? '');
}

/**
 * Runs helm without the user's settings. Pass `--kubeconfig` to every command but `lint` and `template`: without it, helm would try a cluster
 * at localhost:8080, in some versions even for a dry run.
 */
export function helm(...args: readonly string[]): Promise<Output> {
  const clean = ['-i', `HOME=${join(ROOT, 'node_modules/.cache/helm')}`, 'KUBECONFIG=/dev/null'];
  return run('env', [...clean, HELM ?? 'helm', ...args]);
}

/** Returns the output of a command that has succeeded, and throws it otherwise. */
export async function textOf(running: Promise<Output>): Promise<string> {
  const { code, stdout, stderr } = await running;
  const text = stdout + stderr;
  if (code !== 0) throw new Error(text);
  return text;
}
