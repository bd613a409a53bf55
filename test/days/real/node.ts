/** The application as a real process. Its argument is its `Launch`, and its variables name its server or its mesh. */
import { setTimeout } from 'node:timers/promises';
import { Application } from '../application/application.js';
import type { Fact, Launch, Order } from '../story/notes.js';

const launch = JSON.parse(process.argv[2] ?? '') as Launch;
const note = (fact: Fact): void => void process.send?.({ at: Date.now(), pid: launch.pid, ...fact });
const log = (text: string): void => note({ type: 'log', text });
const application = new Application({
  ...launch,
  now: Date.now,
  random: Math.random,
  sleep: setTimeout,
  note,
});

process.on('uncaughtException', (error) => note({ type: 'broke', text: String(error.stack) }));
process.on('message', (order: Order) => application.obey(order));
process.on('disconnect', () => process.exit(1));
process.on('SIGTERM', () => void application.close().then(() => process.exit(0)));
application.open({}, log).catch((error: unknown) => {
  log(String(error));
  process.exit(1);
});
