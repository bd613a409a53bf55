import { Samples } from './samples.js';

describe('Samples', () => {
  it('gives every reader the same durations', () => {
    const samples = new Samples();
    samples.add(1_000);
    samples.add(500);
    expect(samples.read()).toEqual({ count: 2, latest: [1, 0.5] });
    expect(samples.read()).toEqual({ count: 2, latest: [1, 0.5] });
  });

  it('keeps the latest 1,024 durations in order', () => {
    const samples = new Samples();
    for (let ms = 1; ms <= 1_030; ms++) samples.add(ms * 1_000);
    const { count, latest } = samples.read();
    expect(count).toBe(1_030);
    expect(latest).toEqual(Array.from({ length: 1_024 }, (_, index) => index + 7));
  });
});
