/** What the tests share: temporary folders, and applications that run in a process of their own. */
import { spawn } from 'node:child_process';
import type { ChildProcessWithoutNullStreams } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { temporaryDirectory } from '@kv/harness';
import { onTestFinished } from 'vitest';

export const MIB = 1024 * 1024;

/** Returns a new folder that is removed after the test. */
export function folder(): string {
  const { path, remove } = temporaryDirectory();
  onTestFinished(remove);
  return path;
}

export interface Ending {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

export interface Application {
  readonly child: ChildProcessWithoutNullStreams;
  readonly stdout: () => string;
  readonly ended: Promise<Ending>;
}

export interface ApplicationOptions {
  readonly isCommonJs?: boolean;
  /** CommonJS code that runs first in the store's thread, to inject a fault. */
  readonly fault?: string;
}

/** Runs a program in which `openEmbedded` and `dataDir` are defined, and which can import the built packages by name. */
export function startApplication(
  dataDir: string,
  code: string,
  options: ApplicationOptions = {},
): Application {
  const { isCommonJs = false, fault } = options;
  const cwd = folder();
  mkdirSync(join(cwd, 'node_modules', '@kv'), { recursive: true });
  for (const name of ['embedded', 'client']) {
    symlinkSync(
      fileURLToPath(new URL(`../../${name}`, import.meta.url)),
      join(cwd, 'node_modules', '@kv', name),
    );
  }
  const file = isCommonJs ? 'app.cjs' : 'app.mjs';
  const head = isCommonJs
    ? "const { openEmbedded } = require('@kv/embedded');"
    : "import { openEmbedded } from '@kv/embedded';";
  writeFileSync(join(cwd, file), `${head}\nconst dataDir = ${JSON.stringify(dataDir)};\n${code}`);
  // The store's thread is the first one that the application starts.
  writeFileSync(
    join(cwd, 'fault.cjs'),
    `if (require('node:worker_threads').threadId === 1) { ${fault ?? ''} }`,
  );
  const env = fault === undefined ? {} : { NODE_OPTIONS: '--require=./fault.cjs' };
  const child = spawn(process.execPath, [file], { cwd, env });
  onTestFinished(() => {
    child.kill('SIGKILL');
  });
  let [stdout, stderr] = ['', ''];
  child.stdout.setEncoding('utf8').on('data', (text: string) => (stdout += text));
  child.stderr.setEncoding('utf8').on('data', (text: string) => (stderr += text));
  const ended = once(child, 'close').then(() => ({ code: child.exitCode, stdout, stderr }));
  return { child, stdout: () => stdout, ended };
}

/** The ending of a program that printed these lines and nothing else, and exited by itself. */
export const printed = (...lines: readonly string[]): Ending => ({
  code: 0,
  stdout: lines.map((line) => `${line}\n`).join(''),
  stderr: '',
});
