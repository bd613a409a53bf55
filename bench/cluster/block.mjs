// SIGUSR2 blocks the event loop of this process for 10 s.
process.on('SIGUSR2', () => {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 10_000);
  console.log('blocked', 'over');
});
