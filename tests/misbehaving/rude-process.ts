/**
 * The misbehaving clients, in a process of their own so that they do not delay the well-behaved ones. The test sends
 * the list of clients to start, and the process responds with the behaviours that it chose at random. Node runs this
 * file as it is, without a compiler.
 */
import { registerHooks } from 'node:module';
import type { RudeClient } from './behaviours.js';

export interface Order {
  /** The clients to start, each with the seed for its behaviour. They replace the clients of the previous `Order`. */
  readonly clients: readonly { seed: number; port: number; token?: string }[];
}

registerHooks({
  resolve: (specifier, context, next) => {
    const isSource = specifier.startsWith('.') && context.parentURL?.endsWith('.ts') === true;
    return next(isSource ? specifier.replace(/\.js$/, '.ts') : specifier, context);
  },
});
const module = await import('./behaviours.js');
const { Random } = await import('../chaos/random.js');

// Make the first behaviour, floods of gRPC requests, five times as likely as the others, because it has by far the most
// variants.
const names = Object.keys(module.behaviours).flatMap((name, at) =>
  at === 0 ? [name, name, name, name, name] : [name],
);
let running: RudeClient[] = [];

process.on('message', ({ clients }: Order) => {
  for (const client of running) client.stop();
  running = clients.map(({ seed, port, token }) => {
    const client = new module.RudeClient(new Random(seed), port, token);
    const name = client.random.pick(names);
    client.choices.push(name);
    module.behaviours[name]?.(client);
    return client;
  });
  process.send?.(running.map(({ choices }) => choices.join(', ')));
});
process.on('disconnect', () => process.exit());
process.send?.([]);
