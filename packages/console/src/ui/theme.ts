/** The colour scheme: that of the system, unless the user has chosen the other one. */
import { Cell } from '../data/cell.js';
import { withStorage } from '../member/storage.js';

const STORAGE_KEY = 'kv-console-theme';

const system = matchMedia('(prefers-color-scheme: dark)');

function wantsDark(): boolean {
  const chosen = withStorage((storage) => storage.getItem(STORAGE_KEY)) ?? undefined;
  return chosen === undefined ? system.matches : chosen === 'dark';
}

export const isDark = new Cell(false);

function apply(dark: boolean): void {
  document.documentElement.dataset['theme'] = dark ? 'dark' : 'light';
  isDark.set(dark);
}

export function toggleTheme(): void {
  const dark = !isDark.value;
  withStorage((storage) => {
    if (dark === system.matches) storage.removeItem(STORAGE_KEY);
    else storage.setItem(STORAGE_KEY, dark ? 'dark' : 'light');
  });
  apply(dark);
}

apply(wantsDark());
system.addEventListener('change', () => {
  apply(wantsDark());
});
