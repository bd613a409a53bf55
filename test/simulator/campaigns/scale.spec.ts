// M3, M4 and M6 with different cluster sizes.
import { measureScale, PRODUCT } from '../index.js';

describe('membership at scale', () => {
  const [few, many] = [10, 60].map((nodes) => measureScale(nodes, PRODUCT));

  it('M6: the load per node does not depend on the size', () => {
    expect(many?.messagesPerSecond).toBeLessThan(1.2 * (few?.messagesPerSecond ?? 0));
    expect(many?.bytesPerSecond).toBeLessThan(1.2 * (few?.bytesPerSecond ?? 0));
  });

  it('M3: silent nodes are detected within five seconds in a small cluster, and little later in a large one', () => {
    expect(few?.silenceKnownMs).toBeLessThan(5_000);
    expect(many?.silenceKnownMs).toBeLessThan(10_000);
  });

  it('M4: a loss of 10 % causes no false alarms', () => {
    expect([few?.falseReports, many?.falseReports]).toEqual([0, 0]);
  });
});
