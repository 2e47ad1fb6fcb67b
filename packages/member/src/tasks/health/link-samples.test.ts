/** Goal: only probes that are overtaken count as lost. Method: pairs of probes, of which the second takes a given time longer. */
import { expect, it } from 'vitest';
import { LinkSamples } from './link-samples.js';

function send(
  samples: LinkSamples,
  pairs: number,
  tookMs: number,
  laterMs: number,
  hasPaused = false,
): LinkSamples {
  for (let n = 0; n < pairs; n++) {
    const [slow, quick] = [samples.sent(0), samples.sent(0)];
    samples.answered(quick, tookMs);
    samples.settle(tookMs + laterMs, hasPaused);
    samples.answered(slow, tookMs + laterMs);
  }
  return samples;
}

it('finds a link lossy after ten overtaken probes, until a whole window is sound', () => {
  const samples = new LinkSamples();
  expect(send(samples, 9, 1, 200).loss).toBe('doubted');
  expect(send(samples, 1, 1, 200).loss).toBe('lossy');
  expect(send(samples, 13, 1, 0)).toMatchObject({ loss: 'lossy', isSound: false });
  expect(send(samples, 1, 1, 0).isSound).toBe(true);
});

it.each([
  ['delays all probes alike', 1500, 0, false],
  ['varies with its distance', 150, 200, false],
  ['seems slow after a pause of this process', 1, 200, true],
])('finds a link sound that %s', (_, tookMs, laterMs, hasPaused) => {
  const samples = send(new LinkSamples(), 4, tookMs, laterMs, hasPaused);
  expect(samples).toMatchObject({ loss: 'none', isSound: true });
});

it('draws no conclusion from a late probe that was sent last, or from a peer that responds to none', () => {
  const samples = new LinkSamples();
  const [first, second] = [samples.sent(0), samples.sent(100)];
  samples.answered(first, 101);
  samples.settle(2000, false);
  samples.failed(second);
  expect(samples).toMatchObject({ loss: 'none', isSound: false });
});
