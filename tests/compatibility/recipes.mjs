// The part of data.sh that stores a queue and a topic with the client of a built checkout, and later reads them with that of another.
//   recipes.mjs fill PROJECT ENDPOINT    leaves jobs in every state, a schedule, and two subscribers with different backlogs
//   recipes.mjs drain PROJECT ENDPOINT   prints what is stored, and handles all of it
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';

const [, , verb, project, endpoint] = process.argv;
const entry = join(resolve(project), 'packages/client/dist/index.js');
const { Client, json } = await import(pathToFileURL(entry).href);

/** The fixtures must give the same answers for as long as they are kept. */
const FAR_AWAY = new Date('2200-01-01T00:00:00Z');
const JOBS_TO_DRAIN = 6;

const client = await Client.open({ endpoints: [endpoint], timeoutMs: 60_000 });
const queue = client.queue('mails').withCodec(json());
const topic = client.topic('prices');
const print = (...facts) => process.stdout.write(`${JSON.stringify(facts)}\n`);

async function takeOwn(id) {
  await queue.add({ to: id }, { id });
  return queue.take({ ttlSeconds: 2 });
}

/** A message counts as handled when the subscriber asks for the next one, so the last of these stays in its backlog. */
async function receive(subscriber, count, fromRevision) {
  const texts = [];
  for await (const message of topic.subscribe({ subscriber, fromRevision }))
    if (texts.push(message.text()) === count) break;
  return texts;
}

async function fill() {
  await (await takeOwn('failed')).setAside('no such address');
  await (await takeOwn('postponed')).postpone({ runAt: FAR_AWAY });
  await takeOwn('abandoned');
  const retried = await takeOwn('retried');
  await queue.add({ to: 'delayed' }, { id: 'delayed', runAt: FAR_AWAY });
  await queue.add({ to: 'last' }, { id: 'last', priority: 90_000 });
  await queue.add({ to: 'first' }, { id: 'first', priority: 10 });
  await queue.addMany(['b/ä', 'a'].map((id) => ({ value: { to: id }, id, priority: 20 })));
  await retried.retry({ delaySeconds: 1 });
  await queue.schedule('yearly', { cron: '0 0 29 2 *', timeZone: 'Europe/Berlin', value: {} });

  const first = await topic.publish('apples');
  for (const subscriber of ['audit', 'billing']) await receive(subscriber, 1, first);
  for (const text of ['pears', 'plums', 'quinces']) await topic.publish(text);
  await receive('audit', 2);
  await receive('billing', 4);
  // Only the copies in the backlog can serve the subscribers after this.
  await client.kv.compact((await client.kv.put('last', 'word')).revision);
}

async function drain() {
  for (const { id, value, reason } of await queue.failed()) print('failed', id, value, reason);
  for (const { id, value, runAt } of await queue.delayed()) print('delayed', id, value, runAt);
  for (const { name, timetable } of await queue.schedules()) print('schedule', name, timetable);
  print('a waiting id is added again', await queue.add({}, { id: 'first', priority: 10 }));
  const jobs = [];
  while (jobs.length < JOBS_TO_DRAIN) {
    const job = await queue.take({ timeoutMs: 60_000 });
    jobs.push(job);
    await job.done();
  }
  // A job that was retried or abandoned comes back at a time that depends on the machine.
  const [fresh, again] = [true, false].map((isFresh) =>
    jobs.filter(({ attempt }) => (attempt === 1) === isFresh),
  );
  for (const { id, value, priority, attempt } of [
    ...fresh,
    ...again.sort((a, b) => (a.id < b.id ? -1 : 1)),
  ])
    print('job', id, value, priority, attempt);
  print('counts', await queue.counts());
  for (const { name, backlog } of await topic.subscribers())
    print('subscriber', name, backlog, await receive(name, backlog));
}

await { fill, drain }[verb]();
// Closing the client would give the abandoned job back.
process.exit(0);
