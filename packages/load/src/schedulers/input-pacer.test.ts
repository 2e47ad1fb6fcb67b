/** Goal: no number of flooding connections makes an event-loop iteration long, or delays a connection that sends little. Method: a counted clock. */
import { expect, it } from 'vitest';
import { InputPacer, PacedInput } from './input-pacer.js';

function world() {
  const due: (() => void)[] = [];
  const time = { nowMs: 0 };
  const pacer = new InputPacer(
    () => time.nowMs,
    (callback) => due.push(callback),
  );
  /** A kilobyte of input takes 50 µs. */
  const connect = () => {
    const taken: Buffer[] = [];
    const input = new PacedInput(pacer, (chunk) => {
      taken.push(chunk);
      time.nowMs += chunk.length / 20_000;
    });
    return { input, taken };
  };
  const endIteration = (): void => {
    for (const callback of due.splice(0)) callback();
  };
  return { time, connect, endIteration };
}

it('lets floods take turns in short iterations, and passes small input on at once', () => {
  const { time, connect, endIteration } = world();
  const floods = Array.from({ length: 50 }, connect);
  const polite = connect();
  const large = Buffer.alloc(65_536);
  for (let iteration = 1; iteration <= 500; iteration++) {
    const startedMs = time.nowMs;
    for (const { input } of floods) {
      for (let read = 0; read < 32 && input.waitingBytes === 0; read++) input.offer(large);
    }
    polite.input.offer(Buffer.alloc(200));
    expect(polite.taken).toHaveLength(iteration);
    endIteration();
    expect(time.nowMs - startedMs).toBeLessThan(15);
  }
  const counts = floods.map(({ taken }) => taken.length);
  expect(Math.min(...counts)).toBeGreaterThanOrEqual(Math.max(...counts) - 3);
  expect(Math.min(...counts)).toBeGreaterThan(10);
});

it('keeps the order of a connection, also when it ends', () => {
  const { connect } = world();
  const { input, taken } = connect();
  const chunks = [100_000, 65_536, 10].map((bytes, n) => Buffer.alloc(bytes, n));
  for (const chunk of chunks) input.offer(chunk);
  expect(input.waitingBytes).toBe(65_546);
  input.flush();
  expect(Buffer.concat(taken).equals(Buffer.concat(chunks))).toBe(true);
});
