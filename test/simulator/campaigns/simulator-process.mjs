// Runs seeds until one breaks a rule. Sends this seed with the broken rule, or null.
const simulator = new URL('../dist/', import.meta.url);
const { readArguments } = await import(new URL('arguments.js', simulator));
const { prepareRuns } = await import(new URL('prepare-runs.js', simulator));

process.on('message', async (args) => {
  const asked = readArguments(args);
  const run = await prepareRuns(asked);
  for (let seed = asked.from; seed < asked.from + asked.seeds; seed++) {
    const { violation } = await run(seed);
    if (violation) return process.send({ seed, ...violation });
  }
  process.send(null);
});
