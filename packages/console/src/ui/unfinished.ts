/** Counts the writes that are under way. They outlive their views, so the question before a reload or a logout cannot be left to a view. */

let count = 0;

export const hasUnfinishedWork = (): boolean => count > 0;

addEventListener('beforeunload', (event) => {
  if (hasUnfinishedWork()) event.preventDefault();
});

/** Makes the browser ask before the page is closed or reloaded, until the work has ended. */
export async function holdingPage<Result>(work: Promise<Result>): Promise<Result> {
  count++;
  try {
    return await work;
  } finally {
    count--;
  }
}
