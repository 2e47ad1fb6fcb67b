/** The message about an action whose control has gone. `Toasts` in `notices.tsx` shows it. */
import { Cell } from '../data/cell.js';

export type Tone = 'ok' | 'info' | 'warning' | 'critical' | 'unknown';

interface Toast {
  readonly text: string;
  readonly tone: Tone;
  /** The control that the user has used last. */
  readonly place: DOMRect | undefined;
}

export const toasts = new Cell<Toast | undefined>(undefined);
let place: DOMRect | undefined;

// The control is often gone when its result arrives, so its place is noted beforehand.
const notePlace = ({ target }: Event): void => {
  const button =
    target instanceof Element
      ? (target.closest('button') ?? target.closest('form')?.querySelector('[type=submit]'))
      : undefined;
  place = button?.getBoundingClientRect() ?? place;
};
for (const type of ['click', 'submit']) addEventListener(type, notePlace, { capture: true });

/** A failure or a partial result stays until the next click, because the user may be looking elsewhere. */
export const staysUntilClick = (shown: Toast | undefined): boolean =>
  shown?.tone === 'critical' || shown?.tone === 'warning';

addEventListener('pointerdown', () => {
  if (staysUntilClick(toasts.value)) toasts.set(undefined);
});

/** Shows the result of an action whose control goes away, at the place of that control. The text must name the object. */
export function toast(text: string, tone: Tone = 'ok'): void {
  toasts.set({ text, tone, place });
}
