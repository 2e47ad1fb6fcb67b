/** Goal: results, errors, crashes and cancellation reach the owner of a thread, and an idle thread lets the process exit. Method: real threads. */
import { execFile } from 'node:child_process';
import { getEventListeners } from 'node:events';
import { promisify } from 'node:util';
import { WireError } from '@kv/wire';
import { describe, expect, it, onTestFinished } from 'vitest';
import { RequestThread, runJob, ThreadError, type RequestThreadOptions } from './index.js';

const example = {
  module: new URL('../testdata/example-thread.mjs', import.meta.url),
  name: 'the example thread',
};
const missing = new URL('../testdata/no-such-thread.mjs', import.meta.url);

type Example = RequestThread<readonly unknown[], unknown, string>;

function start(options: Partial<RequestThreadOptions<string>> = {}): Example {
  const thread: Example = new RequestThread({ ...example, ...options });
  onTestFinished(() => thread.terminate());
  return thread;
}

const rejectionOf = (promise: Promise<unknown>): Promise<unknown> =>
  promise.then(
    () => undefined,
    (error: unknown) => error,
  );

const sharedCounter = (): Int32Array => new Int32Array(new SharedArrayBuffer(4));

describe('a job', () => {
  it('resolves to its result, and leaves no listener on its signal', async () => {
    const { signal } = new AbortController();
    expect(await runJob({ ...example, signal }, ['echo', 7n])).toBe(7n);
    expect(getEventListeners(signal, 'abort')).toEqual([]);
  });

  it('rejects with an error of the same class, fields and cause', async () => {
    const options = { ...example, errorClasses: [WireError] };
    const error = (await rejectionOf(runJob(options, ['throwOurs']))) as Error;
    expect(error).toBeInstanceOf(WireError);
    expect(error).toMatchObject({ code: 'malformed', message: 'cut short', hint: 'retry' });
    expect(error.cause).toBeInstanceOf(RangeError);
    expect(error.stack).toContain('example-thread.mjs');
  });

  it('rejects if its module does not load', async () => {
    const error = await rejectionOf(runJob({ ...example, module: missing }, []));
    expect(error).toBeInstanceOf(ThreadError);
    expect(error).toMatchObject({ code: 'crashed', cause: { code: 'MODULE_NOT_FOUND' } });
  });

  it('rejects if its thread exits without a result', async () => {
    await expect(runJob(example, ['exit', 0])).rejects.toMatchObject({
      code: 'exited',
      message: 'the example thread exited with status 0',
    });
  });

  it('is cancelled while it computes, and has stopped when it rejects', async () => {
    const controller = new AbortController();
    const counter = sharedCounter();
    const job = runJob({ ...example, signal: controller.signal }, ['spin', counter]);
    Atomics.wait(counter, 0, 0);
    const reason = new Error('no longer needed');
    controller.abort(reason);
    await expect(job).rejects.toBe(reason);
    expect(Atomics.wait(counter, 0, Atomics.load(counter, 0), 10)).toBe('timed-out');
  });

  it('does not start if it is already cancelled', async () => {
    const reason = new Error('too late');
    const options = { ...example, signal: AbortSignal.abort(reason) };
    await expect(runJob(options, ['echo'])).rejects.toBe(reason);
  });
});

describe('a request thread', () => {
  it('handles requests in order, and finishes them before it closes', async () => {
    const notices: string[] = [];
    const failures: Error[] = [];
    const thread = start({
      onNotice: (notice) => notices.push(notice),
      onFailure: (error) => failures.push(error),
    });
    thread.send(['notify', 'slow', 5]);
    thread.send(['notify', 'quick']);
    const replies = Promise.all([1, 2].map((n) => thread.request(['echo', n])));
    await thread.close();
    expect(await replies).toEqual([1, 2]);
    expect(notices).toEqual(['slow', 'quick']);
    expect(failures).toEqual([]);
    await expect(thread.request(['echo'])).rejects.toMatchObject({ code: 'closed' });
  });

  it('reports any error of a handler, and goes on serving', async () => {
    const thread = start();
    const errorOf = (...request: unknown[]) => rejectionOf(thread.request(request));
    const unlisted = await errorOf('throwOurs');
    expect(unlisted).not.toBeInstanceOf(WireError);
    expect(unlisted).toMatchObject({ name: 'WireError', code: 'malformed' });
    expect(await errorOf('throwSystem', missing.pathname)).toMatchObject({
      code: 'ENOENT',
      syscall: 'open',
    });
    expect(await errorOf('throwText')).toMatchObject({ message: 'only text' });
    expect(await errorOf('throwCycle')).toMatchObject({ message: 'its own cause' });
    expect(await errorOf('returnFunction')).toMatchObject({ name: 'DataCloneError' });
    expect(await errorOf('echo', () => 0)).toMatchObject({ name: 'DataCloneError' });
    expect(await thread.request(['echo', 'still here'])).toBe('still here');
  });

  it('moves the buffers that are listed instead of copying them', async () => {
    const [first, second] = [Uint8Array.of(1), Uint8Array.of(2)];
    const thread = start({ workerData: first, transferList: [first.buffer] });
    expect(await thread.request(['workerData'])).toEqual(Uint8Array.of(1));
    expect(await thread.request(['echo', second], [second.buffer])).toEqual(Uint8Array.of(2));
    expect([first.length, second.length]).toEqual([0, 0]);
  });

  it('handles a one-way request while its owner is blocked', () => {
    const counter = sharedCounter();
    start().send(['signal', counter]);
    Atomics.wait(counter, 0, 0, 60_000);
    expect(counter[0]).toBe(1);
  });

  it.each([
    ['exited', ['exit', 3]],
    ['crashed', ['throwOurs']],
  ])('that has %s reports it once, and rejects pending and later requests', async (code, last) => {
    const failures: Error[] = [];
    const thread = start({ onFailure: (error) => failures.push(error) });
    thread.send(last);
    const error = await rejectionOf(thread.request(['echo']));
    expect(error).toMatchObject({ code });
    expect(thread.isOpen).toBe(false);
    await expect(thread.request(['echo'])).rejects.toBe(error);
    await thread.close();
    expect(failures).toEqual([error]);
  });

  it('can be terminated while it is being closed, which is not a failure', async () => {
    const failures: Error[] = [];
    const thread = start({ onFailure: (error) => failures.push(error) });
    const stuck = rejectionOf(thread.request(['spin', sharedCounter()]));
    await Promise.all([thread.close(), thread.terminate()]);
    expect(await stuck).toMatchObject({ code: 'closed' });
    expect(failures).toEqual([]);
  });

  it('keeps the process alive while it is awaited, and not while it is idle', async () => {
    // Node exits with status 13 if a top-level `await` is pending and nothing keeps the process alive.
    const script = `
      import { RequestThread } from '@kv/threads';
      const start = () => new RequestThread({ module: new URL('${example.module.href}'), name: 'it' });
      const [unused, used, closed, terminated] = [start(), start(), start(), start()];
      console.log(await used.request(['echo', 'replied']));
      const counter = new Int32Array(new SharedArrayBuffer(4));
      const release = used.hold();
      const { value } = Atomics.waitAsync(counter, 0, 0);
      used.send(['signal', counter]);
      console.log(await value);
      release();
      void closed.request(['echo']);
      await closed.close();
      terminated.request(['spin', counter]).catch(() => {});
      await terminated.terminate();
      console.log('done');`;
    const { stdout } = await promisify(execFile)(
      process.execPath,
      ['--input-type=module', '--eval', script],
      { cwd: import.meta.dirname, timeout: 60_000 },
    );
    expect(stdout).toBe('replied\nok\ndone\n');
  });
});

it('the listed buffers of a reply are moved to the owner', async () => {
  const thread = start();
  expect(await thread.request(['move'])).toEqual(Uint8Array.of(1, 2, 3));
  expect(await thread.request(['movedLength'])).toBe(0);
});
