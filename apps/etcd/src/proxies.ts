/**
 * Runs `etcd gateway` or `etcd grpc-proxy` as a process: supplies its output streams and its log, and handles signals.
 */
import { STOP_SIGNALS } from '@kv/base/signals';
import { runProxy } from '@kv/proxy';
import type { RunningProxy } from '@kv/proxy';
import { openLogger } from '@kv/server/listening';
import { redactUrls } from '@kv/wire';
import { processBudgetBytes } from './budget.js';
import { exitBySignal } from './exit-by-signal.js';
import { notifyServiceManager } from './notify.js';

export async function serveProxy(): Promise<void> {
  const { argv, env } = process;
  const logger = (level: 'info' | 'debug'): ReturnType<typeof openLogger> =>
    openLogger({ level, format: 'json', outputs: ['default'] });
  const running = await runProxy(argv.slice(2), {
    stdout: (text) => process.stdout.write(redactUrls(text)),
    stderr: (text) => process.stderr.write(redactUrls(text)),
    logger,
    args: argv.slice(1),
    budgetBytes: processBudgetBytes(),
  });
  if (typeof running === 'number') {
    process.exitCode = running;
    return;
  }
  stopOnSignals(running);
  await notifyServiceManager(env['NOTIFY_SOCKET'], logger('info'));
}

function stopOnSignals(running: RunningProxy): void {
  for (const signal of STOP_SIGNALS) {
    process.once(signal, () => {
      void running.close().finally(() => {
        exitBySignal(signal);
      });
    });
  }
}
