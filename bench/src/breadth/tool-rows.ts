/** Runs a command of kvctl or kvutl, or the same of etcd's tool, and measures the CPU time of its process. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { BIN, etcdPath, eventually } from '@kv/harness';
import { PASSWORD } from './scenes.js';
import { check, type Row, type SceneName, type Stage } from './stage.js';

type Tool = 'kvctl' | 'kvutl';

export interface Command {
  readonly variant?: string;
  /** The default is `empty`. */
  readonly scene?: SceneName;
  readonly isOursOnly?: boolean;
  /** The arguments after the command's name. */
  readonly args?: (stage: Stage) => readonly (string | number | bigint)[];
  readonly input?: (stage: Stage) => string;
  readonly before?: (stage: Stage) => Promise<unknown>;
  readonly after?: (stage: Stage) => Promise<unknown>;
  /** Without it, the exit code 0 suffices. */
  readonly isRight?: (output: string, stage: Stage) => boolean;
  /** For a command that runs until it is stopped. */
  readonly isDone?: (output: string, stage: Stage) => boolean | Promise<boolean>;
  readonly exitCodeMax?: number;
}

/**
 * The shell's `times` has the CPU time of a child in milliseconds, where `/proc` has only ticks. A command in the background is killed
 * when the shell's input ends.
 */
const TO_ITS_END = '"$@" <"$0.in" >"$0.out"; code=$?; times; exit $code';
const UNTIL_STOPPED = '"$@" <"$0.in" >"$0.out" & read; kill -9 $!; wait; times';

async function cpuMsOf(words: readonly string[], command: Command, stage: Stage): Promise<number> {
  const { input, isRight, isDone, exitCodeMax = 0 } = command;
  const file = stage.cluster.path('command');
  const output = (): string => readFileSync(`${file}.out`, 'utf8');
  writeFileSync(`${file}.in`, input?.(stage) ?? '');
  writeFileSync(`${file}.out`, '');
  const shell = spawn('bash', ['-c', isDone ? UNTIL_STOPPED : TO_ITS_END, file, ...words], {
    cwd: stage.cluster.path(),
    env: { PATH: process.env['PATH'], HOME: process.env['HOME'] },
  });
  const ended = Promise.all([text(shell.stdout), text(shell.stderr), once(shell, 'exit')]);
  try {
    await eventually(async () => {
      check((await isDone?.(output(), stage)) ?? true, 'the command has not done its work');
    });
  } finally {
    shell.stdin.end();
  }
  const [times, errors] = await ended;
  if ((shell.exitCode ?? Infinity) > exitCodeMax) throw new Error(errors.trim().slice(-500));
  check(isRight?.(output(), stage) ?? true, `the output ${output().slice(0, 200)}`);
  rmSync(`${file}.out`);
  const ofChildren = [...times.matchAll(/(\d+)m([\d.]+)s/g)].slice(2);
  return ofChildren.reduce((ms, [, m, s]) => ms + 60_000 * Number(m) + 1000 * Number(s), 0);
}

export function programOf(tool: Tool, { isOurs }: Stage): string {
  return isOurs ? join(BIN, tool) : etcdPath(tool === 'kvctl' ? 'etcdctl' : 'etcdutl');
}

export function toolRow(tool: Tool, name: string, command: Command = {}): Row {
  const { scene = 'empty' } = command;
  return {
    interface: tool,
    subject: name,
    variant: command.variant ?? '',
    scene,
    isOursOnly: command.isOursOnly === true,
    isAlone: false,
    run: async (stage) => {
      // Every run is a new process, so there is nothing to warm up.
      if (!stage.isMeasured) return { cpuMs: NaN, memoryBytes: NaN };
      await command.before?.(stage);
      const words = [
        programOf(tool, stage),
        ...(tool === 'kvctl' ? [`--endpoints=${stage.member.clientUrl}`] : []),
        ...(scene === 'users' ? [`--user=root:${PASSWORD}`] : []),
        ...name.split(' '),
        ...(command.args?.(stage) ?? []).map(String),
      ];
      const cpuMs = await cpuMsOf(words, command, stage);
      await command.after?.(stage);
      // The machine's speed changes during a run. One start from a slow moment would make every command look free.
      const startMs = stage.isOurs ? await cpuMsOf([process.execPath, '-e', '0'], {}, stage) : 0;
      // Node's start varies by more than the shortest commands take.
      return { cpuMs: Math.max(1, cpuMs - startMs), memoryBytes: NaN };
    },
  };
}
