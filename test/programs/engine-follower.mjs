// Follows the store of the cluster `shop` with the adapter of a release, and writes each value of `ping` back as `pong`.
const [name, url] = process.argv.slice(2);
const adapter = await import(`@nest-cluster/${name}`);
const engine = await adapter[`${name}Store`]({ url }).connectStore('shop');
const { signal } = new AbortController();

let written = Promise.resolve({ revision: 'absent' });
function answer({ key, bytes }) {
  if (key === 'ping')
    written = written.then(({ revision }) =>
      engine.write({ key: 'pong', bytes, expected: revision }, signal),
    );
}

process.once('disconnect', () => process.exit(0));
const listed = await engine.list(answer, signal);
process.send('listed');
await engine.follow(listed, answer, signal);
