/** Whether the window is narrow, by the same limit as in the style sheets. */
import { Cell } from '../data/cell.js';

const query = matchMedia('(max-width: 860px)');

export const isNarrow = new Cell(query.matches);

query.addEventListener('change', () => {
  isNarrow.set(query.matches);
});
