/**
 * Like a `for await` loop, but it forgets each item as soon as `use` has finished with it. A loop's variable keeps the last item alive while
 * the loop waits for the next one. With hundreds of waiting responses and parts of a megabyte, that is several times the memory budget.
 * The loop ends early once `isDone` returns true.
 */
export async function consume<T>(
  items: AsyncIterable<T>,
  use: (item: T) => Promise<void>,
  isDone: () => boolean = () => false,
): Promise<void> {
  const iterator = items[Symbol.asyncIterator]();
  const useNext = async (): Promise<boolean> => {
    const next = await iterator.next();
    if (next.done === true) return false;
    // Return the promise instead of awaiting it, so that this function does not keep the item either.
    return use(next.value).then(() => true);
  };
  try {
    while (!isDone() && (await useNext()));
  } finally {
    await iterator.return?.();
  }
}
